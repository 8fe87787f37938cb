arg:
  stanza: pgha
  archive: archive/pgha/18-1
  segment: "000000010000000000000003"
  repository: 2
command: cd / && backrest() { runuser -u postgres -- pgbackrest --repo=2 --io-timeout=5 --log-level-console=off --stanza pgha "$@" 2>/dev/null; }; backrest --output=json repo-ls '--filter=^000000010000000000000003-' archive/pgha/18-1/0000000100000000 || echo '{}'
requires_command: pgbackrest
output: |
  {"000000010000000000000003-abc.zst":{"type":"file","size":0,"time":1700000000}}
fact: 1700000000
