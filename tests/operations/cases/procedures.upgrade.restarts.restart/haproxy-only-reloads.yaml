host: haproxy
arguments:
  step:
    services:
    - haproxy
    - pgbouncer
facts:
  OutdatedServices:
    haproxy: x
commands:
- systemctl reload haproxy && cd / && runuser -u pgbouncer -- /usr/lib/postgresql/18/bin/psql -XAtq -h /run/pgbouncer -p 6432 -c '\! /usr/local/bin/pgha-wait-for-logins' -c RECONNECT
