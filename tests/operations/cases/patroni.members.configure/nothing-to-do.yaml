facts:
  FilesAndUnits:
    paths: desired
    but:
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: running}
noop: already running with this configuration
