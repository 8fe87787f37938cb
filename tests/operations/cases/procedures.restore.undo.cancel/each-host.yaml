facts: {}
commands:
- "systemctl enable --now patroni.service && systemctl stop 'pgha-restore@*.service' && rm -f /data/pgdata.restore/plan && rm -f /etc/systemd/system/pgha-restore@.service /usr/local/sbin/pgha-restore && systemctl daemon-reload && rm -rf /data/pgdata.restored /data/pgdata.restore"
