platform: el8
arguments: {role: primary}
facts:
  RestoreProgress: {plan: ours}
commands:
- systemctl disable --now patroni.service && cd / && if runuser -u postgres -- /usr/pgsql-18/bin/pg_ctl status -D /data/pgdata >/dev/null; then runuser -u postgres -- /usr/pgsql-18/bin/pg_ctl stop -m fast -w -t 3600 -D /data/pgdata ; fi
