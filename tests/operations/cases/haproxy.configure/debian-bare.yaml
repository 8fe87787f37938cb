host: haproxy
platform: debian
facts:
  FilesAndUnits:
    paths: none
    units: {haproxy.service: stopped}
commands:
- write /etc/haproxy/pgha-lost-primary.lua root:root 644
- write /etc/haproxy/pgha-first-checks.lua root:root 644
- write /etc/haproxy/haproxy.cfg root:root 644 if haproxy -c -f {}
- write /etc/systemd/system/haproxy.service.d/pgha.conf root:root 644 && systemctl daemon-reload && systemctl enable haproxy.service && systemctl restart haproxy.service
