facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-failover-slots.service: {}}}
commands:
- systemctl disable --now pgha-failover-slots.service && rm -f /etc/systemd/system/pgha-failover-slots.service /usr/local/bin/pgha-failover-slots
