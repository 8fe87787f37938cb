arguments:
  parts: [postgres]
facts:
  MatchingPaths:
    in turn:
    - [/etc/systemd/system/patroni.service.d/pgha.conf, /etc/patroni/config.yml]
    - [/data/pgdata]
  DataDirectory: {managed: true}
commands:
- sh -c 'cd "$0" && rm -rf pg_tblspc/*/PG_"$(cat PG_VERSION 2>/dev/null)"_* && find . -xdev -mindepth 1 -delete' /data/pgdata/ && { rmdir /data/pgdata 2>/dev/null || true; }
