facts:
  FilesAndUnits: {paths: desired, units: {pgha-findings.service: stopped}}
commands:
- systemctl daemon-reload && systemctl enable pgha-findings.service && systemctl restart pgha-findings.service
