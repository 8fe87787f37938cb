# It needs no kernel parameters, and does not have Debian's tools.
host: pgbackrest
platform: el8
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/journald.conf.d/50-pgha.conf root:root 644 && systemctl restart systemd-journald && journalctl --flush
- write /etc/tmpfiles.d/pgha.conf root:root 644 && systemd-tmpfiles --create /etc/tmpfiles.d/pgha.conf
