arg: [pgbackrest-backup@full.service]
command: echo $(systemctl show -p ActiveState -p Job pgbackrest-backup@full.service); if systemctl -q is-failed pgbackrest-backup@full.service; then journalctl --sync; run=$(systemctl show -p InvocationID --value pgbackrest-backup@full.service); journalctl -q --no-pager -o cat -n 40 _SYSTEMD_INVOCATION_ID=$run; fi
output: |
  ActiveState=failed
  ERROR: [082]: WAL segment was not archived
fact:
  running: false
  failed: true
  log: ["ERROR: [082]: WAL segment was not archived"]
