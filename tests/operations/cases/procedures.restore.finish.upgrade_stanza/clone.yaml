host: pgbackrest
arguments: {plan: {origin: shop}}
facts: {PgbackrestInfo: {stanza: true}}
commands:
- tries=0; until cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha stanza-upgrade ; do tries=$((tries + 1)); [ $tries -lt 60 ] && echo >&2 || exit 1; sleep 1; done
