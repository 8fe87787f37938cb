facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-early-failover.service: stopped}
commands:
- systemctl daemon-reload && systemctl enable pgha-early-failover.service && systemctl restart pgha-early-failover.service
