host: pgbackrest
facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-check@archive.timer: running, pgha-check@verify.timer: stopped, pgha-check@restore-test.timer: running}
commands:
- for path in /etc/systemd/system/pgha-check@*.timer; do timer=${path##*/}; case ' pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer ' in *" $timer "*) continue;; esac; job=${timer#*@}; systemctl disable --now "$timer" && { systemctl reset-failed "${timer%.timer}.service" 2>/dev/null || true; } && rm -f /var/lib/pgha/metrics/pgha_check_"${job%.timer}".prom && rm -f "$path" || exit 1; done; systemctl daemon-reload && systemctl enable pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer && systemctl restart pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer && for timer in pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer; do job=${timer#*@}; job=${job%.timer}; test -e /var/lib/pgha/metrics/pgha_check_$job.prom || systemctl start --no-block pgha-check@$job; done
