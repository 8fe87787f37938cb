host: pgbackrest
arguments: {secrets: rotated}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /usr/local/sbin/pgha-expire-passphrases root:root 755
- write /etc/systemd/system/pgha-expire-passphrases.service root:root 644
- write /etc/systemd/system/pgha-expire-passphrases.timer root:root 644 && systemctl daemon-reload && systemctl enable --now pgha-expire-passphrases.timer
