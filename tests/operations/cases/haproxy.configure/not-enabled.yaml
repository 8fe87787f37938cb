host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    units: {haproxy.service: disabled}
commands:
- systemctl enable haproxy.service
noop: already running with this configuration
