arguments: {in_container: false}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/journald.conf.d/50-pgha.conf root:root 644 && systemctl restart systemd-journald && journalctl --flush
- command: write /etc/tmpfiles.d/pgha.conf root:root 644 && systemd-tmpfiles --create /etc/tmpfiles.d/pgha.conf
  stdin_has:
  - d /tmp/pgbackrest 0700 postgres postgres -
- write /etc/sysctl.d/90-pgha.conf root:root 644 && sysctl -q -p /etc/sysctl.d/90-pgha.conf
- command: write /etc/udev/rules.d/90-pgha-watchdog.rules root:root 644 && udevadm control --reload && udevadm trigger --sysname-match=watchdog
  stdin_has:
  - 'KERNEL=="watchdog", OWNER="postgres"'
- write /etc/apt/apt.conf.d/99pgha-unattended-upgrades root:root 644
- write /etc/needrestart/conf.d/pgha.conf root:root 644
