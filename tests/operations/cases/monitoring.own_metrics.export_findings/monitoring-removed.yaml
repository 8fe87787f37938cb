facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-findings.service: {}}}
commands:
- rm -f /var/lib/pgha/metrics/pgha_findings.prom && systemctl disable --now pgha-findings.service && rm -f /etc/systemd/system/pgha-findings.service
