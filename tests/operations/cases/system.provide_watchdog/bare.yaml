facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/system/pgha-watchdog.service root:root 644 && systemctl -q enable pgha-watchdog.service && systemctl restart pgha-watchdog.service
