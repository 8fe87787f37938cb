host: pgbackrest
cluster:
  pgbackrest_restore_test_query: SELECT count(*) FROM "orders" WHERE state = 'paid'
  pgbackrest_restore_test_expected: "7"
facts:
  FilesAndUnits: {paths: desired, but: {/usr/local/bin/pgha-restore-test: changed}}
commands:
- command: write /usr/local/bin/pgha-restore-test root:root 755 if restore-DIGEST imports && for each in /usr/local/lib/pgha/restore-* ; do [ "$each" = /usr/local/lib/pgha/restore-DIGEST ] || rm -rf "$each"; done
  stdin_has:
  - |
    "query": "SELECT count(*) FROM \"orders\" WHERE state = '"'"'paid'"'"'",
  - '"expected": "7"'
