cluster: {postgresql_verify_schedule: ''}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/systemd/system/pgha-verify-pages.timer: {}}}
commands:
- systemctl disable --now pgha-verify-pages.timer && rm -f /etc/systemd/system/pgha-verify-pages.timer
