arg:
  stanza: pgha
command: |-
  cd / && { runuser -u postgres -- pgbackrest --io-timeout=5 --log-level-console=off --output=json --stanza pgha info 2>/dev/null || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: |
  [{"backup":[],"db":[],"name":"pgha","status":{"code":1,"lock":{"backup":{"held":false}},"message":"missing stanza path"}}]
fact:
  stanza: false
  errors: {}
  unreadable: ""
  version: ""
  backups: []
