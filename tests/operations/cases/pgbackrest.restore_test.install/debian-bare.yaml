host: pgbackrest
platform: debian
facts:
  FilesAndUnits: {paths: none}
commands:
- command: write /usr/local/bin/pgha-restore-test root:root 755 if restore-DIGEST imports && for each in /usr/local/lib/pgha/restore-* ; do [ "$each" = /usr/local/lib/pgha/restore-DIGEST ] || rm -rf "$each"; done
  stdin_has: ["PGHA_BIN:-/usr/lib/postgresql/18/bin", '"wal_mib": 2048']
