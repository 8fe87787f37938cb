arg: {names: [postgresql18-contrib]}
command: |-
  exec 2>/dev/null; export LC_ALL=C; set --  postgresql18-contrib
  dnf --assumeno --setopt=strict=0 install "$@" | awk '/^[^ ]/ { kind = "" }
    /^Installing/ { kind = "added" } /^(Up|Down)grading/ { kind = "upgraded" }
    /^Removing/ { kind = "removed" } kind && /^ [^ ]/ { print kind, $1 }
    $1 == "replacing" { sub(/[.][^.]*$/, "", $2); print "removed", $2 }'
output: |
  added postgresql18-contrib
  upgraded openssl-libs
fact: [[postgresql18-contrib], [openssl-libs], [], []]
