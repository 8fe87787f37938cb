cluster: {pgbackrest_transport: tls}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgbackrest.conf: {mtime: 2002}}, units: {pgbackrest-server.service: running}}
commands:
- systemctl daemon-reload && systemctl enable pgbackrest-server.service && systemctl restart pgbackrest-server.service
