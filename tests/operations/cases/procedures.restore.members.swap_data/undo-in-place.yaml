host: node2
arguments: {plan: {target: undo, source: /data/pgdata, backups: []}}
facts:
  RestoreProgress: {mark: promoted, patroni: inactive, has: {data: shut down}}
commands:
- 'true && systemctl enable --now patroni.service'
