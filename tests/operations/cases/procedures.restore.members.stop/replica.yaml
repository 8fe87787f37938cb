host: node3
arguments: {role: replicas}
facts:
  RestoreProgress: {plan: ours, has: {data: in archive recovery}}
commands:
- systemctl disable --now patroni.service && cd / && if runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl status -D /data/pgdata >/dev/null; then runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl stop -m fast -w -t 3600 -D /data/pgdata ; fi
