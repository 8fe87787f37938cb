host: node3
facts:
  RestoreProgress: {plan: ours, patroni: inactive, has: {data: shut down in recovery}}
commands:
- '{ test -e /data/pgdata.before-20260301T130000Z || { { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && mv -T /data/pgdata /data/pgdata.before-20260301T130000Z ; }; } && { ! test -e /data/pgdata.restored || mv -T /data/pgdata.restored /data/pgdata ; } && { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && { test -s /data/pgdata.restore/mark || echo replaced | tee /data/pgdata.restore/mark >/dev/null; } && systemctl enable --now patroni.service'
