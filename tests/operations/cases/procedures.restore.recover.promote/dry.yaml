host: node2
executing: false
facts:
  RestoreProgress: {}
commands:
- systemctl start --no-block pgha-restore@promote.service
