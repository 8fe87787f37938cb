host: pgbackrest
commands:
- '! systemctl -q is-failed pgha-check@archive.service || systemctl start pgha-check@archive.service; for timer in pgbackrest-backup@full.timer pgbackrest-backup@diff.timer; do job=${timer%.timer}; systemctl -q is-failed $job || continue; systemctl reset-failed $job && systemctl start --no-block $job || exit; done'
- for timer in pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer; do job=${timer#*@}; job=${job%.timer}; test -e /var/lib/pgha/metrics/pgha_check_$job.prom || systemctl start --no-block pgha-check@$job; done
