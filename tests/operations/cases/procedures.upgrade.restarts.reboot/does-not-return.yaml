host: haproxy
facts:
  FilesAndUnits: null
refuses:
- this host to start again
commands:
- touch /run/pgha-rebooting && systemd-run --quiet --collect --on-active=1 --timer-property=AccuracySec=100ms systemctl reboot
