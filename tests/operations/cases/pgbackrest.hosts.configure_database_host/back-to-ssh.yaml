facts:
  FilesAndUnits: {paths: desired, but: {/etc/systemd/system/pgbackrest-server.service: changed}}
commands:
- systemctl disable --now pgbackrest-server.service && rm -rf /etc/pgha/pgbackrest && rm -f /etc/systemd/system/pgbackrest-server.service && systemctl daemon-reload
