host: haproxy
facts:
  FilesAndUnits: {paths: none}
commands:
- command: write /etc/sysusers.d/pgha-pgbouncer.conf root:root 644 && systemd-sysusers
  stdin: |
    u pgbouncer - PgBouncer
