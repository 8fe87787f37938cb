arg:
  stanza: pgha
command: |-
  cd / && { runuser -u postgres -- pgbackrest --io-timeout=5 --log-level-console=off --output=json --stanza pgha info 2>/dev/null || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: |
  [{"archive":[{"id":"18-1","max":"000000010000000000000009","min":"000000010000000000000001"},{"id":"18-2","max":null,"min":null}],"backup":[{"archive":{"start":"000000010000000000000002","stop":"000000010000000000000003"},"database":{"id":1,"repo-key":2},"label":"20250105-010000F","type":"full","timestamp":{"start":1736038800,"stop":1736038860},"info":{"size":31457280,"delta":31457280}},{"database":{"id":2,"repo-key":1},"label":"20250105-010000F_20250106-010000D","error":true,"type":"diff","timestamp":{"start":1736125200,"stop":1736125210},"info":{"size":31457280,"delta":100}}],"db":[{"id":1,"repo-key":2,"version":"17"},{"id":2,"repo-key":1,"version":"18"}],"name":"pgha","status":{"code":0,"message":"ok"}}]
fact:
  stanza: true
  errors: {}
  unreadable: ""
  version: "18"
  backups:
  - repository: 2
    label: 20250105-010000F
    type: full
    stopped: 1736038860
    size: 31457280
    first_wal: "000000010000000000000002"
    damage: false
  - repository: 1
    label: 20250105-010000F_20250106-010000D
    type: diff
    stopped: 1736125210
    size: 31457280
    first_wal: ""
    damage: true
