# Seen after a clone: the repository also had backups of the empty cluster that the clone replaced.
arg:
  stanza: pgha
command: |-
  cd / && { runuser -u postgres -- pgbackrest --io-timeout=5 --log-level-console=off --output=json --stanza pgha info 2>/dev/null || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: |
  [{"archive":[{"database":{"id":1,"repo-key":1},"id":"18-1","max":"000000010000000000000004","min":"000000010000000000000001"},{"database":{"id":2,"repo-key":1},"id":"18-2","max":"00000007000000000000001A","min":"000000060000000000000013"}],"backup":[{"archive":{"start":"000000010000000000000003","stop":"000000010000000000000003"},"database":{"id":1,"repo-key":1},"label":"20261126-115904F","type":"full","timestamp":{"start":1795694344,"stop":1795694347},"info":{"size":31458135}},{"archive":{"start":"000000070000000000000015","stop":"000000070000000000000015"},"database":{"id":2,"repo-key":1},"label":"20261126-120103F","type":"full","timestamp":{"start":1795694463,"stop":1795694466},"info":{"size":31556913}}],"db":[{"id":1,"repo-key":1,"system-id":7712448462602703463,"version":"18"},{"id":2,"repo-key":1,"system-id":7712443352580702735,"version":"18"}],"name":"pgha","status":{"code":0,"message":"ok"}}]
fact:
  stanza: true
  errors: {}
  unreadable: ""
  version: "18"
  backups:
  - repository: 1
    label: 20261126-120103F
    type: full
    stopped: 1795694466
    size: 31556913
    first_wal: "000000070000000000000015"
    damage: false
