host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    units: {pgbouncer.service: disabled}
commands:
- systemctl enable pgbouncer.service
noop: already running with this configuration
