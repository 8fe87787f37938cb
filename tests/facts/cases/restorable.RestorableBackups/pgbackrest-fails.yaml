arg:
  stanza: pgha
command: |-
  cd / && backrest() { runuser -u postgres -- pgbackrest --repo=1 --io-timeout=5 --log-level-console=off --stanza pgha "$@" 2>/dev/null; }; date +%s; { backrest --output=json info || echo null; } | LC_ALL=C tr -cd '\t\n -~'
requires_command: pgbackrest
output: '1700000000

  null

  '
fact: null
