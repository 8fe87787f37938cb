host: node3
arguments: {plan: {target: undo, source: /data/pgdata.before-20260201T000000Z, backups: []}}
facts:
  RestoreProgress: {patroni: inactive, has: {data: shut down in recovery, older: shut down in recovery}}
commands:
- 'systemctl disable --now patroni.service && cd / && if runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl status -D /data/pgdata >/dev/null; then runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl stop -m fast -w -t 3600 -D /data/pgdata ; fi && { test -e /data/pgdata.before-20260301T130000Z || { { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && mv -T /data/pgdata /data/pgdata.before-20260301T130000Z ; }; } && { ! test -e /data/pgdata.before-20260201T000000Z || mv -T /data/pgdata.before-20260201T000000Z /data/pgdata ; } && { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && { test -s /data/pgdata.restore/mark || echo replaced | tee /data/pgdata.restore/mark >/dev/null; }'
- cd / && IFS= read -r PGPASSWORD && export PGPASSWORD && runuser -u postgres -- flock /data/pgdata.restore sh -c 'rm -f /data/pgdata/postmaster.pid; /usr/local/bin/pgha-create-replica --datadir=/data/pgdata --connstring='"'"'host=10.0.0.12 port=5432 user=replicator sslmode=verify-full sslrootcert=/etc/pgha/ca.crt'"'"' || { /usr/lib/postgresql/18/bin/pg_isready -qd '"'"'host=10.0.0.12 port=5432 user=replicator sslmode=verify-full sslrootcert=/etc/pgha/ca.crt'"'"' && find /data/pgdata -mindepth 1 -delete; }'
- systemctl enable --now patroni.service
