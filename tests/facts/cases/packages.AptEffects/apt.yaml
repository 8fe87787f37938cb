arg: {names: [firewalld]}
command: |-
  exec 2>/dev/null; export LC_ALL=C; options=; pgdg=''; set -- firewalld
  apt-get $options --print-uris -V -o quiet=1 -o APT::Get::Show-Upgraded=1 -o APT::Output-Version=0 \
      install --no-install-recommends "$@" | awk '/^[^ ]/ { kind = "" }
    /NEW packages/ { kind = "added" } /will be (upgraded|DOWNGRADED):/ { kind = "upgraded" }
    /will be REMOVED/ { kind = "removed" } kind && /^ / { gsub(/[()*]/, ""); print kind, $1, $NF }'
output: |
  removed cloud-init
  upgraded libnftables1
  added firewalld 2.3.1-1
fact: [[firewalld], [libnftables1], [cloud-init], [], {firewalld: 2.3.1-1}]
