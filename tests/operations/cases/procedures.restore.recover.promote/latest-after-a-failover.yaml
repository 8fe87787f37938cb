host: node2
arguments: {plan: {target: latest}}
facts:
  LastRun: {in turn: [running, succeeded]}
  RestoreProgress: {mark: reached with 20260301-010000F, patroni: inactive}
  FilesAndUnits: {}
peers:
  pgbackrest: {ArchiveListing: {newest: 4}}
commands:
- command: write /usr/local/sbin/pgha-restore root:root 755 if cluster_restore-DIGEST imports
  stdin_has:
  - '"timeline": 4,'
  - '"follow": "4"'
  - '"highest": 4,'
- write /etc/systemd/system/pgha-restore@.service root:root 644 && systemctl daemon-reload
- systemctl start --no-block pgha-restore@promote.service
