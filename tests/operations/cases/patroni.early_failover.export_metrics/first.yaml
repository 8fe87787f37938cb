facts:
  FilesAndUnits: {paths: none}
commands:
- ln -sf /run/pgha-early-failover/metrics.prom /var/lib/pgha/metrics/pgha_gate.prom
