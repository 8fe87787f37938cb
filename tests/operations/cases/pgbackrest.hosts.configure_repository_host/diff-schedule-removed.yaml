host: pgbackrest
cluster: {pgbackrest_diff_schedule: ""}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/pgbackrest-backup@diff.timer: {}}
    units: {pgbackrest-backup@full.timer: running}
commands:
- for path in /etc/systemd/system/pgbackrest-backup*@*.timer /etc/systemd/system/pgbackrest-backup*@.service /etc/pgha/pgbackrest-keys/*; do case ' /etc/systemd/system/pgbackrest-backup@.service /etc/systemd/system/pgbackrest-backup@full.timer ' in *" $path "*) continue;; esac; case "$path" in *.timer) systemctl disable --now "${path##*/}" || exit 1;; esac; rm -f "$path" || exit 1; done && systemctl daemon-reload && systemctl enable pgha-repeat-backups.service pgbackrest-backup@full.timer && systemctl restart pgbackrest-backup@full.timer
