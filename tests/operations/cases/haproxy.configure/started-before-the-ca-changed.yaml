# The workers started before the CA file changed, and still trust the old CA.
host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/pgha/ca.crt: {mtime: 3000}}
    units: {haproxy.service: running}
commands:
- systemctl daemon-reload && systemctl reload haproxy.service
