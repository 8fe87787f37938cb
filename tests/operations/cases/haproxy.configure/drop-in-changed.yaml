# Only a restart applies a drop-in.
host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/haproxy.service.d/pgha.conf: changed}
    units: {haproxy.service: running}
commands:
- write /etc/systemd/system/haproxy.service.d/pgha.conf root:root 644 && systemctl daemon-reload && systemctl enable haproxy.service && systemctl restart haproxy.service
