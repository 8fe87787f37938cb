facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-verify-pages.timer: stopped}
commands:
- for each in /usr/local/lib/pgha/findings-* /usr/local/lib/pgha-findings; do [ "$each" = /usr/local/lib/pgha/findings-DIGEST ] || rm -rf "$each"; done && systemctl daemon-reload && systemctl enable pgha-verify-pages.timer && systemctl restart pgha-verify-pages.timer
