host: pgbackrest
cluster: {monitoring_networks: [10.2.0.0/24]}
facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/systemd/system/prometheus.service.d/pgha.conf: {}
      /etc/systemd/system/prometheus-node-exporter.service.d/pgha.conf: {}
commands:
- systemctl disable --now prometheus && rm -f /etc/systemd/system/prometheus.service.d/pgha.conf /etc/systemd/system/pgbouncer.service.d/prometheus.conf
