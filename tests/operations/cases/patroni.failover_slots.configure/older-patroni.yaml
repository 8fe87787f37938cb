# With PostgreSQL 18 and Patroni 4.0.7, a replica that has lagged too far could not stream again.
facts:
  InstalledPackages: {patroni: 4.0.7-3~deb13u1}
  FilesAndUnits:
    paths: desired
    units: {pgha-failover-slots.service: stopped}
commands:
- systemctl daemon-reload && systemctl enable pgha-failover-slots.service && systemctl restart pgha-failover-slots.service
