facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-verify-pages.timer: stopped}
commands:
- systemctl daemon-reload && systemctl enable pgha-verify-pages.timer && systemctl restart pgha-verify-pages.timer
