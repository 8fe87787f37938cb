host: node2
executing: false
facts: {}
commands:
- "systemctl stop 'pgha-restore@*.service' && rm -f /data/pgdata.restore/plan && rm -f /etc/systemd/system/pgha-restore@.service /usr/local/sbin/pgha-restore && rm -rf /usr/local/lib/pgha/cluster_restore-* && systemctl daemon-reload && rm -rf /data/pgdata.restored /data/pgdata.restore"
