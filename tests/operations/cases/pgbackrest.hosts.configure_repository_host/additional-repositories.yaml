# Some lines of each; test_templates.py checks the configuration.
host: pgbackrest
cluster:
  pgbackrest_repositories:
  - {name: offsite, type: s3, bucket: backups, endpoint: s3.example.net, region: eu, path: /pgha, retention_days: 60, full_schedule: Sun 05:00, incr_schedule: hourly}
  - {name: elsewhere, type: sftp, host: 10.9.0.1, user: backup, host_key: "SHA256:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA", path: /srv/pgha, retention_days: 7, full_schedule: daily}
facts:
  FilesAndUnits:
    paths: desired
    but:
      /etc/pgha/pgbackrest-keys/elsewhere.private_key: absent
      /etc/systemd/system/pgbackrest-backup-offsite@incr.timer: changed
    units: {pgbackrest-backup@full.timer: running, pgbackrest-backup@diff.timer: running}
commands:
- command: write /etc/pgha/pgbackrest-keys/elsewhere.private_key postgres:postgres 600
  stdin: |
    -----BEGIN PRIVATE KEY-----
    sftpKey11
    -----END PRIVATE KEY-----
- command: write /etc/systemd/system/pgbackrest-backup-offsite@incr.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null && for path in /etc/systemd/system/pgbackrest-backup*@*.timer /etc/systemd/system/pgbackrest-backup*@.service /etc/pgha/pgbackrest-keys/*; do case ' /etc/pgha/pgbackrest-keys/elsewhere.private_key /etc/systemd/system/pgbackrest-backup@.service /etc/systemd/system/pgbackrest-backup@full.timer /etc/systemd/system/pgbackrest-backup@diff.timer /etc/systemd/system/pgbackrest-backup-offsite@.service /etc/systemd/system/pgbackrest-backup-offsite@full.timer /etc/systemd/system/pgbackrest-backup-offsite@incr.timer /etc/systemd/system/pgbackrest-backup-elsewhere@.service /etc/systemd/system/pgbackrest-backup-elsewhere@full.timer ' in *" $path "*) continue;; esac; case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac; rm -f "$path" || exit 1; done && systemctl daemon-reload && systemctl enable pgha-repeat-backups.service pgbackrest-backup@full.timer pgbackrest-backup@diff.timer pgbackrest-backup-offsite@full.timer pgbackrest-backup-offsite@incr.timer pgbackrest-backup-elsewhere@full.timer && systemctl restart pgbackrest-backup@full.timer pgbackrest-backup@diff.timer pgbackrest-backup-offsite@full.timer pgbackrest-backup-offsite@incr.timer pgbackrest-backup-elsewhere@full.timer
  stdin_has:
  - |
    OnCalendar=hourly
