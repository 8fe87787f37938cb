host: haproxy
arguments: {names: [haproxy, keepalived, pgbouncer]}
facts:
  DivertedFiles: [/etc/haproxy/haproxy.cfg]
commands:
- dpkg-divert --quiet --local --no-rename --add /etc/pgbouncer/pgbouncer.ini
