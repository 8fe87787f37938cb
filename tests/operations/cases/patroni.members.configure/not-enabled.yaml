# The unit was disabled. A restart would cause a failover.
facts:
  FilesAndUnits:
    paths: desired
    but:
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: disabled}
commands:
- systemctl unmask patroni.service && systemctl enable patroni.service
noop: already running with this configuration
