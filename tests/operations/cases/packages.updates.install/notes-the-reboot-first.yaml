arguments:
  names:
  - linux-image-amd64
  needs_reboot: true
facts:
  LastRun: succeeded
commands:
- write /usr/local/sbin/pgha-install-updates root:root 755 && touch /run/reboot-required
- systemctl reset-failed pgha-install-updates 2>/dev/null; systemd-run --quiet --no-block --unit pgha-install-updates /usr/local/sbin/pgha-install-updates linux-image-amd64
