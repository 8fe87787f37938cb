arguments:
  role: primary
facts:
  MajorProgress:
    state: failed
  LastRun: failed
refuses:
- runs PostgreSQL 18, with all writes
commands:
- '{ systemctl disable --now pgha-upgrade.service; systemctl reset-failed pgha-upgrade.service; true; } 2>/dev/null && rm -rf /data/pgdata.upgrade-old && rm -rf /data/pgdata.upgrade-new && rm -rf /data/pgdata/pgha-upgrade.tar.gz && rm -f /etc/systemd/system/pgha-upgrade.service /usr/local/sbin/pgha-upgrade /usr/local/bin/pgha-pg-upgrade /etc/pgha/upgrade.pgpass && systemctl daemon-reload && rm -rf /var/lib/pgha-upgrade /run/pgha-upgrade'
