host: pgbackrest
commands:
- '! systemctl -q is-failed pgha-check@archive.service || systemctl start pgha-check@archive.service || true'
- for timer in pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer; do job=${timer#*@}; job=${job%.timer}; test -e /var/lib/pgha/metrics/pgha_check_$job.prom || systemctl start --no-block pgha-check@$job; done
