arg:
  stanza: pgha
command: |-
  cd / && { runuser -u postgres -- pgbackrest --io-timeout=5 --log-level-console=off --output=json --stanza pgha info 2>/dev/null || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: |
  [{"archive":[],"backup":[],"db":[{"id":1,"repo-key":1,"version":"18"}],"name":"pgha","repo":[{"key":1,"status":{"code":0,"message":"ok"}},{"key":2,"status":{"code":1,"message":"missing stanza path"}}],"status":{"code":4,"message":"different across repos"}}]
fact:
  stanza: false
  errors: {}
  unreadable: ""
  version: "18"
  backups: []
