host: pgbackrest
commands:
- '! systemctl -q is-failed pgha-check@archive.service || systemctl start pgha-check@archive.service || true'
