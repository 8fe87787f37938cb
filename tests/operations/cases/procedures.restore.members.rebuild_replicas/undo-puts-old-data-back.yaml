host: node3
arguments: {plan: {target: undo, source: /data/pgdata.before-20260201T000000Z, backups: []}}
facts:
  RestoreProgress: {patroni: inactive, has: {data: shut down in recovery, older: shut down in recovery}}
commands:
- '{ test -e /data/pgdata.before-20260301T130000Z || { { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && mv -T /data/pgdata /data/pgdata.before-20260301T130000Z ; }; } && { ! test -e /data/pgdata.before-20260201T000000Z || mv -T /data/pgdata.before-20260201T000000Z /data/pgdata ; } && { test -e /data/pgdata || install -d -o postgres -g postgres -m 700 /data/pgdata ; } && { test -s /data/pgdata.restore/mark || echo replaced | tee /data/pgdata.restore/mark >/dev/null; } && systemctl enable --now patroni.service'
