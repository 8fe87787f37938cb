host: haproxy
commands:
- touch -c /etc/systemd/system/pgbouncer.service.d/pgha.conf
