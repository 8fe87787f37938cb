arguments:
  role: primary
facts:
  MajorProgress:
    state: failed
  LastRun: failed
  PatroniConfig: {but: {synchronous_mode_strict: false}}
  PatroniStatus: {node1: leader, node2: streaming, node3: streaming}
refuses:
- runs PostgreSQL 18, with all writes
commands:
- '{ systemctl disable --now pgha-upgrade.service; systemctl reset-failed pgha-upgrade.service; true; } 2>/dev/null && rm -rf /data/pgdata.upgrade-old && rm -rf /data/pgdata.upgrade-new && rm -rf /data/pgdata/pgha-upgrade.tar.gz && rm -f /etc/systemd/system/pgha-upgrade.service /usr/local/sbin/pgha-upgrade /usr/local/bin/pgha-pg-upgrade /etc/pgha/upgrade.pgpass && systemctl daemon-reload && rm -rf /var/lib/pgha-upgrade /run/pgha-upgrade'
- tries=0; until cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --set synchronous_mode_strict=true ; do tries=$((tries + 1)); [ $tries -lt 10 ] && echo >&2 || exit 1; sleep 1; done
