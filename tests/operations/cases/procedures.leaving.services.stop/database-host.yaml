arguments:
  parts: [etcd, postgres]
facts:
  MatchingPaths:
    in turn:
    - [/etc/systemd/system/patroni.service.d/pgha.conf, /etc/patroni/config.yml]
    - [/etc/systemd/system/etcd.service.d/pgha.conf]
  FilesAndUnits:
    paths: none
    units: {patroni.service: running, etcd.service: running}
commands:
- systemctl disable --now patroni.service && cd / && if runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl status -D /data/pgdata >/dev/null; then runuser -u postgres -- /usr/lib/postgresql/18/bin/pg_ctl stop -m fast -w -t 3600 -D /data/pgdata ; fi && { systemctl kill -s KILL patroni.service 2>/dev/null || true; }
- systemctl disable --now etcd.service
