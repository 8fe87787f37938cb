arguments: {in_container: true}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/journald.conf.d/50-pgha.conf root:root 644 && systemctl restart systemd-journald && journalctl --flush
- write /etc/tmpfiles.d/pgha.conf root:root 644 && systemd-tmpfiles --create /etc/tmpfiles.d/pgha.conf
- write /etc/sysctl.d/90-pgha.conf root:root 644
- write /etc/apt/apt.conf.d/99pgha-unattended-upgrades root:root 644
- write /etc/needrestart/conf.d/pgha.conf root:root 644
