arg: {suite: trixie-pgdg}
command: grep -rlsE --include='*.list' --include='*.sources' '^[^#]*[[:space:]]trixie-pgdg([[:space:]]|$)' /etc/apt/sources.list /etc/apt/sources.list.d || true
output: |
  /etc/apt/sources.list.d/pgdg.list
  /etc/apt/sources.list.d/pgha-pgdg.sources
fact: [/etc/apt/sources.list.d/pgdg.list, /etc/apt/sources.list.d/pgha-pgdg.sources]
