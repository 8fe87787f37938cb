arg:
  stanza: pgha
command: |-
  cd / && backrest() { runuser -u postgres -- pgbackrest --repo=1 --io-timeout=5 --log-level-console=off --stanza pgha "$@" 2>/dev/null; }; older_timeline() (
      archived() {
          backrest repo-ls --output=json --filter="^$2-" "$1/${2%????????}" |
              sed -n 's/.*"time":\([0-9]*\).*/\1/p'
      }
      names=$(cut -c 1-24 | LC_ALL=C sort)
      newest=$(echo "$names" | tail -n 1)
      furthest=$(echo "$names" | LC_ALL=C sort -k 1.9 | tail -n 1)
      [ "$furthest" != "$newest" ] || exit 0
      [ "$(archived "$1" "$furthest")" -gt "$(archived "$1" "$newest")" ] || exit 0
      echo $((0x${furthest%????????????????}))
  ); if ids=$(backrest repo-ls archive/pgha) && id=$(echo "$ids" | grep -E '^[0-9]+-[0-9]+$' | sort -t- -k2n | tail -n1) && path=archive/pgha/$id && names=$(backrest repo-ls --recurse "$path"); then segments=$(echo "$names" | sed -nE 's|^.*/([0-9A-F]{24})-[0-9a-f]{40}.*$|\1|p' | sort -u); echo "$path $(echo "$segments" | older_timeline "$path")"; echo "$segments"; for name in $(echo "$names" | grep -E '^[0-9A-F]{8}[.]history$'); do echo "history $name"; backrest repo-get "$path/$name"; done; echo end; else echo unknown; fi
requires_command: pgbackrest
output: 'unknown

  '
fact: null
