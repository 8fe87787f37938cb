host: pgbackrest
platform: el8
facts:
  FilesAndUnits: {paths: none}
commands:
- create /data/pgha-restore-test postgres:postgres 700
- create /var/lib/pgha/metrics postgres:postgres 755
- command: write /etc/pgha/pgbackrest-restore-test.conf postgres:postgres 600
  stdin_has:
  - |
    repo1-path=/data/pgbackrest
    repo1-cipher-type=aes-256-cbc
    repo1-cipher-pass=backupCipherPass8
  - |
    [pgha]
    pg1-path=/data/pgha-restore-test/data
- write /usr/local/bin/pgha-check root:root 755
- command: write /etc/systemd/system/pgha-check@.service root:root 644
  stdin_has:
  - |
    ExecStart=/usr/local/bin/pgha-check run %i
  - |
    CPUQuota=100%
    Nice=19
    IOSchedulingClass=idle
- write /etc/systemd/system/pgha-check@archive.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null
- write /etc/systemd/system/pgha-check@verify.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null
- write /etc/systemd/system/pgha-check@restore-test.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null && for path in /etc/systemd/system/pgha-check@*.timer; do timer=${path##*/}; case ' pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer ' in *" $timer "*) continue;; esac; job=${timer#*@}; systemctl disable --now "$timer" && { systemctl reset-failed "${timer%.timer}.service" 2>/dev/null || true; } && rm -f /var/lib/pgha/metrics/pgha_check_"${job%.timer}".prom && rm -f "$path" || exit 1; done; systemctl daemon-reload && systemctl enable pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer && systemctl restart pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer && for timer in pgha-check@archive.timer pgha-check@verify.timer pgha-check@restore-test.timer; do job=${timer#*@}; job=${job%.timer}; test -e /var/lib/pgha/metrics/pgha_check_$job.prom || systemctl start --no-block pgha-check@$job; done
