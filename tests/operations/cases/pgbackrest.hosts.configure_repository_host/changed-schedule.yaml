host: pgbackrest
cluster: {pgbackrest_full_schedule: "Sat 23:30"}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/pgbackrest-backup@full.timer: changed}
    units: {pgbackrest-backup@full.timer: running, pgbackrest-backup@diff.timer: running}
commands:
- command: write /etc/systemd/system/pgbackrest-backup@full.timer root:root 644 if sed -n s/^OnCalendar=//p {} | xargs -d '\n' systemd-analyze calendar >/dev/null && for path in /etc/systemd/system/pgbackrest-backup*@*.timer /etc/systemd/system/pgbackrest-backup*@.service /etc/pgha/pgbackrest-keys/*; do case ' /etc/systemd/system/pgbackrest-backup@.service /etc/systemd/system/pgbackrest-backup@full.timer /etc/systemd/system/pgbackrest-backup@diff.timer ' in *" $path "*) continue;; esac; case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac; rm -f "$path" || exit 1; done && systemctl daemon-reload && systemctl enable pgha-repeat-backups.service pgbackrest-backup@full.timer pgbackrest-backup@diff.timer && systemctl restart pgbackrest-backup@full.timer pgbackrest-backup@diff.timer
  stdin_has:
  - |
    OnCalendar=Sat 23:30
