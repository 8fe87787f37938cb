cluster: {pgbackrest_transport: tls}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgbackrest.conf: {mtime: 1000}}, units: {pgbackrest-server.service: running}}
noop: archiving is configured
