cluster: {cluster_standby: ../lyon}
facts:
  FilesAndUnits: {paths: none}
commands:
- ln -sf /var/lib/pgha-site/metrics.prom /var/lib/pgha/metrics/pgha_site.prom
