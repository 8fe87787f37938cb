host: haproxy
platform: el8
cluster: {haproxy_rw_port: 6000}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/haproxy/haproxy.cfg: changed}
    units: {haproxy.service: running}
commands:
- write /etc/haproxy/haproxy.cfg root:root 644 if haproxy -c -f {} && systemctl daemon-reload && systemctl reload haproxy.service
