facts:
  FilesAndUnits: {paths: none}
commands:
- ln -sf /run/pgha-findings/metrics /var/lib/pgha/metrics/pgha_findings.prom
- ln -sf /run/pgha-findings/readiness-metrics /var/lib/pgha/metrics/pgha_readiness.prom
