host: haproxy
arguments: {in_container: false}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/journald.conf.d/50-pgha.conf root:root 644 && systemctl restart systemd-journald && journalctl --flush
- write /etc/sysctl.d/90-pgha.conf root:root 644 && sysctl -q -p /etc/sysctl.d/90-pgha.conf
- write /etc/apt/apt.conf.d/99pgha-unattended-upgrades root:root 644
- command: write /etc/needrestart/conf.d/pgha.conf root:root 644
  stdin_has:
  - $nrconf{override_rc}{qr(^(postgresql|patroni|etcd|pgbackrest|pgbouncer|haproxy|keepalived))} = 0;
