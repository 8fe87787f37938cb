arg: [pgbackrest-backup@full.service]
command: echo $(systemctl show -p ActiveState -p Job pgbackrest-backup@full.service); if systemctl -q is-failed pgbackrest-backup@full.service; then journalctl --sync; run=$(systemctl show -p InvocationID --value pgbackrest-backup@full.service); journalctl -q --no-pager -o cat -n 40 _SYSTEMD_INVOCATION_ID=$run; fi
output: |
  Job=4711 ActiveState=inactive
fact:
  running: true
  failed: false
  log: []
