host: pgbackrest
facts:
  FilesAndUnits:
    paths: desired
    units: {pgbackrest-backup@full.timer: running, pgbackrest-backup@diff.timer: stopped}
commands:
- for path in /etc/systemd/system/pgbackrest-backup*@*.timer /etc/systemd/system/pgbackrest-backup*@.service /etc/pgha/pgbackrest-keys/*; do case ' /etc/systemd/system/pgbackrest-backup@.service /etc/systemd/system/pgbackrest-backup@full.timer /etc/systemd/system/pgbackrest-backup@diff.timer ' in *" $path "*) continue;; esac; case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac; rm -f "$path" || exit 1; done && systemctl daemon-reload && systemctl enable pgha-repeat-backups.service pgbackrest-backup@full.timer pgbackrest-backup@diff.timer && systemctl restart pgbackrest-backup@full.timer pgbackrest-backup@diff.timer
