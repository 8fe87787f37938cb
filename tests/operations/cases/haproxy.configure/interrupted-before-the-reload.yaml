# The file is correct, but newer than the youngest worker.
host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/haproxy/haproxy.cfg: {mtime: 3000}}
    units: {haproxy.service: running}
commands:
- systemctl daemon-reload && systemctl reload haproxy.service
