arg:
  stanza: pgha
command: |-
  cd / && { runuser -u postgres -- pgbackrest --io-timeout=5 --log-level-console=off --output=json --stanza pgha info 2>/dev/null || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: |
  [{"archive":[{"database":{"id":1,"repo-key":1},"id":"18-1","max":"000000010000000000000003","min":"000000010000000000000001"}],"backup":[],"name":"pgha","status":{"code":2,"message":"no valid backups"}}]
fact:
  stanza: true
  errors: {}
  unreadable: ""
  version: ""
  backups: []
