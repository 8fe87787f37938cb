facts:
  MajorProgress:
    state: committed
commands:
- systemctl disable --now pgha-upgrade.service 2>/dev/null || true
noop: this member has no data of PostgreSQL 19
