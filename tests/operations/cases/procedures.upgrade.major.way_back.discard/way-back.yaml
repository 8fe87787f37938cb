host: node3
facts:
  MajorProgress:
    state: finished
    has_patroni: false
commands:
- systemctl disable --now pgha-upgrade.service 2>/dev/null || true
noop: this member has no data of PostgreSQL 19
