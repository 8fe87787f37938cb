facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/prometheus-node-exporter.service.d/pgha.conf: {}}}
commands:
- systemctl disable --now prometheus-node-exporter && rm -f /etc/systemd/system/prometheus-node-exporter.service.d/pgha.conf /etc/systemd/system/pgbouncer.service.d/prometheus-node-exporter.conf
