host: pgbackrest
platform: el8
facts:
  FilesAndUnits: {paths: none}
commands:
- create /data/pgbackrest postgres:postgres 750
- create /var/log/pgbackrest postgres:postgres 750
- write /usr/local/bin/pgha-keep-reserve root:root 755
- write /usr/local/bin/pgha-backup root:root 755
- write /usr/local/bin/pgha-test-repositories root:root 755
- command: write /etc/pgbackrest.conf postgres:postgres 600 if /usr/local/bin/pgha-test-repositories {}
  stdin_has:
  - |
    repo1-cipher-type=aes-256-cbc
    repo1-cipher-pass=backupCipherPass8
- write /usr/local/sbin/pgha-repeat-backups root:root 755
- write /etc/systemd/system/pgha-repeat-backups.service root:root 644
- write /etc/systemd/system/pgbackrest-backup@.service root:root 644
- write /etc/systemd/system/pgbackrest-backup@full.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null
- write /etc/systemd/system/pgbackrest-backup@diff.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null && for path in /etc/systemd/system/pgbackrest-backup*@*.timer /etc/systemd/system/pgbackrest-backup*@.service /etc/pgha/pgbackrest-keys/*; do case ' /etc/systemd/system/pgbackrest-backup@.service /etc/systemd/system/pgbackrest-backup@full.timer /etc/systemd/system/pgbackrest-backup@diff.timer ' in *" $path "*) continue;; esac; case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac; rm -f "$path" || exit 1; done && systemctl daemon-reload && systemctl enable pgha-repeat-backups.service pgbackrest-backup@full.timer pgbackrest-backup@diff.timer && systemctl restart pgbackrest-backup@full.timer pgbackrest-backup@diff.timer
