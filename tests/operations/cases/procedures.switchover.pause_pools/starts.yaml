host: haproxy
facts: {}
commands:
- systemctl start pgha-pause-pools.service || true
