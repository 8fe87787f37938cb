# It exits when it does not know an option, and systemd would start it again every five seconds.
cluster: {monitoring_networks: [10.2.0.0/24]}
arguments: {exporter: postgres}
facts:
  InstalledPackages: {prometheus-postgres-exporter: 0.11.1-3+b5}
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/prometheus-postgres-exporter.service.d/pgha.conf: changed}
    units: {prometheus-postgres-exporter.service: running}
commands:
- command: >-
    write /etc/systemd/system/prometheus-postgres-exporter.service.d/pgha.conf root:root 644
    && systemctl daemon-reload && systemctl enable prometheus-postgres-exporter.service
    && systemctl restart prometheus-postgres-exporter.service
    && sleep 1 && { systemctl -q is-active prometheus-postgres-exporter.service
    || { journalctl -q -o cat -n 5 -u prometheus-postgres-exporter.service >&2; exit 1; }; }
  stdin_has:
  - |
    --no-collector.database --no-collector.bgwriter --extend.query-path=/etc/pgha/postgres-queries.yml
