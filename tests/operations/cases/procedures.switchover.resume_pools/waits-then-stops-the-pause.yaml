host: haproxy
facts: {}
commands:
- for i in $(seq 50); do systemctl -q is-active pgha-pause-pools.service || exit 0; sleep 0.1; done; systemctl stop pgha-pause-pools.service
