host: pgbackrest
executing: false
commands:
- systemctl start --no-block pgha-check@restore-test.service
