cluster: {pgbackrest_transport: tls}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgbackrest.conf: {mtime: 1000}}, units: {pgbackrest-server.service: disabled}}
commands:
- systemctl daemon-reload && systemctl enable pgbackrest-server.service && systemctl restart pgbackrest-server.service
