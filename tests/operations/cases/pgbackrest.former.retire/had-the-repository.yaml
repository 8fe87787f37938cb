facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/systemd/system/pgbackrest-backup@.service: {mode: '644'}
commands:
- systemctl disable --now pgha-repeat-backups.service 2>/dev/null; rm -rf /etc/systemd/system/pgha-repeat-backups.service /var/lib/pgha-due-backups
- rm -rf /var/lib/pgha-reader/.ssh /etc/pgha/pgbackrest-reader.conf /usr/local/sbin/pgha-pgbackrest-reader && { ! getent passwd pgha-reader >/dev/null || { pkill -KILL -u pgha-reader; userdel pgha-reader; }; } && rm -rf /var/lib/pgha-reader
- systemctl disable --now pgha-expire-passphrases.timer 2>/dev/null; rm -rf /usr/local/sbin/pgha-switch-passphrase /usr/local/sbin/pgha-expire-passphrases /etc/systemd/system/pgha-expire-passphrases.service /etc/systemd/system/pgha-expire-passphrases.timer /etc/pgha/pgbackrest-passphrases
- '{ [ ! -e /etc/systemd/system/pgha-seals.timer ] || systemctl disable --now pgha-seals.timer pgha-seals.service; } && rm -rf /etc/systemd/system/pgha-seals.timer /etc/systemd/system/pgha-seals.service /var/lib/pgha-seals /etc/pgha/seals.json /usr/local/lib/pgha/seals-* /usr/local/sbin/pgha-seals && systemctl daemon-reload'
- sh -c 'rm -f "$0"/pgha_check_*.prom' /var/lib/pgha/metrics/
- cd /etc/systemd/system && set -- $(ls -d pgbackrest-backup*@*.timer pgha-check@*.timer 2>/dev/null) && { [ $# = 0 ] || systemctl disable --now "$@"; } && systemctl stop 'pgbackrest-backup*@*.service' 'pgha-check@*.service' && rm -rf "$@" /etc/pgha/pgbackrest-keys /etc/pgha/pgbackrest-restore-test.conf pgha-check@.service pgbackrest-backup*@.service && systemctl daemon-reload
