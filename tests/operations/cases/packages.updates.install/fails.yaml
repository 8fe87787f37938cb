arguments:
  names:
  - patroni
facts:
  LastRun: failed
refuses:
- pgha-install-updates failed on node1
commands:
- write /usr/local/sbin/pgha-install-updates root:root 755
- systemctl reset-failed pgha-install-updates 2>/dev/null; systemd-run --quiet --no-block --unit pgha-install-updates /usr/local/sbin/pgha-install-updates patroni
