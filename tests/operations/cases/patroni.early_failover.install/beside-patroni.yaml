facts:
  FilesAndUnits:
    paths: desired
    units: {patroni.service: running, pgha-early-failover.service: stopped}
commands:
- systemctl daemon-reload && systemctl enable pgha-early-failover.service && systemctl restart pgha-early-failover.service && for each in /usr/local/lib/pgha/early_failover-* /usr/local/lib/pgha-early-failover; do [ "$each" = /usr/local/lib/pgha/early_failover-DIGEST ] || rm -rf "$each"; done
