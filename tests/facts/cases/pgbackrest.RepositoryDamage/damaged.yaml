arg:
  arguments: pgha 1 /data/pgbackrest /var/lib/pgha/metrics/pgha_check_verify.prom
command: cd / && runuser -u postgres -- timeout -s KILL 0 /usr/local/bin/pgha-inspect-backups pgha 1 /data/pgbackrest /var/lib/pgha/metrics/pgha_check_verify.prom 2>/dev/null || [ $? != 137 ] || echo repository 0 the inspection has not ended
output: |
  20260301-010000F 1772326860
  20260308-010000F 1772931660 the folder of 20260308-010000F is missing
  repository 0 /data/pgbackrest/backup/pgha/backup.history: Permission denied
fact:
  20260308-010000F: the folder of 20260308-010000F is missing
  repository: '/data/pgbackrest/backup/pgha/backup.history: Permission denied'
