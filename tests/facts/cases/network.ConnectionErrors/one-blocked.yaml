arg:
  targets:
  - 10.0.0.12:2379
  - 10.0.0.12:2380
  - 10.0.0.13:2380
  - 10.0.0.14:2380
  seconds: 5
command: "LC_ALL=C timeout 5 bash -c '\nprintf '\"'\"'%s timed out\\n'\"'\"' \"$@\"\nfor target; do\n  { error=$( { : </dev/tcp/${target%:*}/${target##*:}; } 2>&1) && error=accepted\n    echo \"$target ${error%%[[:cntrl:]]*}\"; } &\ndone\nwait\n' bash 10.0.0.12:2379 10.0.0.12:2380 10.0.0.13:2380 10.0.0.14:2380 2>/dev/null; echo end"
output: '10.0.0.12:2379 timed out

  10.0.0.12:2380 timed out

  10.0.0.13:2380 timed out

  10.0.0.14:2380 timed out

  10.0.0.14:2380 accepted

  10.0.0.12:2379 bash: connect: Connection refused

  10.0.0.12:2380 bash: line 4: connect: No route to host

  end

  '
fact:
  10.0.0.12:2379: Connection refused
  10.0.0.12:2380: No route to host
  10.0.0.13:2380: timed out
