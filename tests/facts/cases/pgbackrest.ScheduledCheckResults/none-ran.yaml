arg: [/var/lib/pgha/metrics]
command: |-
  as_owner sh -c 'cd "$0" && cat pgha_check_*.prom' /var/lib/pgha/metrics/ 2>/dev/null; echo end
output: end
fact: {}
