arg:
  stanza: pgha
command: |-
  cd / && backrest() { runuser -u postgres -- pgbackrest --repo=1 --io-timeout=5 --log-level-console=off --stanza pgha "$@" 2>/dev/null; }; if ids=$(backrest repo-ls archive/pgha) && id=$(echo "$ids" | grep -E '^[0-9]+-[0-9]+$' | sort -t- -k2n | tail -n1) && path=archive/pgha/$id && names=$(backrest repo-ls --recurse "$path"); then echo "$path"; echo "$names" | sed -nE 's|^.*/([0-9A-F]{24})-[0-9a-f]{40}.*$|\1|p' | sort -u; for name in $(echo "$names" | grep -E '^[0-9A-F]{8}[.]history$'); do echo "history $name"; backrest repo-get "$path/$name" | LC_ALL=C tr -cd '\t\n -~'; done; echo end; else echo unknown; fi
requires_command: pgbackrest
output: 'unknown

  '
fact: null
