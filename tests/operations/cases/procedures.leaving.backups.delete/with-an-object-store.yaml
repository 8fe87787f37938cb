host: pgbackrest
cluster:
  pgbackrest_repositories:
  - {name: offsite, type: s3, bucket: backups, endpoint: s3.example.net, region: eu, path: /pgha, retention_days: 60,
    full_schedule: 'Sun 05:00', incr_schedule: hourly}
facts:
  MatchingPaths:
    in turn:
    - [/etc/pgbackrest.conf]
    - [/usr/local/sbin/pgha-expire-passphrases]
    - [/data/pgbackrest/sealed]
    - [/data/pgbackrest/archive/pgha, /data/pgbackrest/backup/pgha]
    - [/data/pgbackrest/destroyed-20260301T143000Z]
commands:
- /usr/local/sbin/pgha-expire-passphrases all
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha stop --force
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha --repo=2 --force stanza-delete
- cd / && runuser -u postgres -- pgbackrest --log-level-console=warn --stanza pgha start
- sh -c 'cd "$0" && [ "$(stat -c %G .)" = postgres ] && find . -maxdepth 1 -name sealed -user root -exec rm -rf {} +' /data/pgbackrest/
- for path in /data/pgbackrest/archive/pgha /data/pgbackrest/backup/pgha ; do rm -rf "$path" || exit 1; done && for path in /data/pgbackrest/archive /data/pgbackrest/backup /data/pgbackrest/destroyed-20260301T143000Z /data/pgbackrest ; do rmdir "$path" 2>/dev/null || true; done
