facts:
  MajorProgress:
    plan: null
    version: 19
commands:
- systemctl disable --now patroni.service && cd / && if runuser -u postgres -- /usr/lib/postgresql/19/bin/pg_ctl status -D /data/pgdata >/dev/null; then runuser -u postgres -- /usr/lib/postgresql/19/bin/pg_ctl stop -m fast -w -t 3600 -D /data/pgdata ; fi && mv -T /data/pgdata /data/pgdata.discarded-19-20260301120000
