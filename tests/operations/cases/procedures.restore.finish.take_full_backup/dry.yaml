host: pgbackrest
executing: false
facts: {}
commands:
- 'systemctl start --no-block pgbackrest-backup@full.service'
