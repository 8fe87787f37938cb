# Each reload writes pg_hba.conf. This one is older than Patroni's file.
facts:
  FilesAndUnits:
    paths: desired
    but:
      /data/pgdata/pg_hba.conf: {mtime: 999}
      /var/lib/postgresql/.config/patroni/patronictl.yaml: {}
      /root/.config/patroni/patronictl.yaml: {}
    units: {patroni.service: running}
commands:
- rm -f /usr/local/lib/pgha-rewind.py && systemctl daemon-reload && systemctl reload patroni.service
