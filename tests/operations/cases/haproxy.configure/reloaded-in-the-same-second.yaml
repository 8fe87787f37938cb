host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/haproxy/haproxy.cfg: {mtime: 2001}, /etc/pgha/ca.crt: {mtime: 2001}}
    units: {haproxy.service: running}
noop: already running with this configuration
