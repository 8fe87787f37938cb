arguments:
  role: primary
facts:
  MajorProgress:
    state: waiting
    is_running: true
  FilesAndUnits:
    paths: desired
commands:
- systemctl daemon-reload && systemctl enable pgha-upgrade.service && sync && systemctl start pgha-upgrade.service
