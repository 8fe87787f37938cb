host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    units: {haproxy.service: failed}
commands:
- systemctl daemon-reload && systemctl enable haproxy.service && systemctl restart haproxy.service
