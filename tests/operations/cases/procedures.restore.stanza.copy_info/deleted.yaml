host: pgbackrest
arguments:
  plan: {as_of: '2027-01-15 08:00:00+00', view: /data/pgbackrest/sealed/as-of/1800000000}
commands:
- cd / && runuser -u postgres -- sh -c 'for file in archive/pgha/archive.info backup/pgha/backup.info; do for copy in "" .copy; do install -D -m 640 /data/pgbackrest/sealed/as-of/1800000000/$file /data/pgbackrest/$file$copy || exit 1; done; done'
