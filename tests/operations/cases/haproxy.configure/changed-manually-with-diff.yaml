# --diff compares with the lines that the host returned.
host: haproxy
diff: true
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/haproxy/haproxy.cfg: {sum: other, lines: [global]}}
    units: {haproxy.service: running}
commands:
- write /etc/haproxy/haproxy.cfg root:root 644 if haproxy -c -f {} && systemctl daemon-reload && systemctl reload haproxy.service
