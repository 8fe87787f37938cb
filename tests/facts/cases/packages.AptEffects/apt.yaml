arg: {names: [firewalld]}
command: |-
  exec 2>/dev/null; export LC_ALL=C; options=; pgdg=''; set -- firewalld
  apt-get $options -s install --no-install-recommends "$@" | awk '$1 == "Remv" { print "removed", $2 }
    $1 == "Inst" { print ($3 ~ /^[[]/ ? "upgraded" : "added"), $2, substr($0, index($0, "(") + 1) }'
output: |
  removed cloud-init
  upgraded libnftables1
  added firewalld 2.3.1-1 Debian:13.1/stable [all])
fact: [[firewalld], [libnftables1], [cloud-init], [], {firewalld: 2.3.1-1}]
