host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  PgbackrestInfo: {stanza: false, errors: {}, unreadable: "", version: "", backups: []}
commands:
- 'tries=0; until cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha stanza-create ; do tries=$((tries + 1)); [ $tries -lt 60 ] && echo >&2 || exit 1; sleep 1; done'
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha check
- systemctl start --no-block pgbackrest-backup@full.service
- systemctl reset-failed 'pgbackrest-backup@*.service'
- '[ ! -e /etc/pgha/seals.json ] || /usr/local/sbin/pgha-seals run'
logs:
- taking the first full backup to repository main
