host: node2
arguments: {plan: {target: undo, source: /data/pgdata, backups: []}}
facts:
  RestoreProgress: {plan: ours, mark: reached with x, patroni: inactive, has: {data: shut down}}
  FilesAndUnits: {paths: desired}
commands:
- "systemctl stop 'pgha-restore@*.service' && rm -f /data/pgdata.restore/mark /data/pgdata.restore/log /data/pgdata.restore/now /data/pgdata.restore/review /data/pgdata.restore/roles /data/pgdata.restore/returned && rm -rf /data/pgdata.restored"
- create /data/pgdata.restore postgres:postgres 700
- command: write /data/pgdata.restore/plan postgres:postgres 600
  stdin_has: ['"target": "undo"']
- command: write /usr/local/sbin/pgha-restore root:root 755 if cluster_restore-DIGEST imports
  stdin_has: ['"data_dir": "/data/pgdata"', '"follow": "current"']
- write /etc/systemd/system/pgha-restore@.service root:root 644 && systemctl daemon-reload
