arg: {names: [postgresql18-contrib]}
command: |-
  exec 2>/dev/null; export LC_ALL=C; set --  postgresql18-contrib
  dnf --assumeno --setopt=strict=0 install "$@" | awk '/^[^ ]/ { kind = "" }
    /^Installing/ { kind = "added" } /^(Up|Down)grading/ { kind = "upgraded" }
    /^Removing/ { kind = "removed" } kind && /^ [^ ]/ { print kind, $1, $3 }
    $1 == "replacing" { sub(/[.][^.]*$/, "", $2); print "removed", $2 }'
output: |
  added postgresql18-contrib 18.6-1PGDG.rhel9
  upgraded openssl-libs
fact: [[postgresql18-contrib], [openssl-libs], [], [], {postgresql18-contrib: 18.6-1PGDG.rhel9}]
