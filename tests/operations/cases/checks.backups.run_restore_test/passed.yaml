host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  ScheduledCheckResults:
    restore-test: {passed: true, seconds: 12, finished: 4102444800, backup: 20250105-010000F, recovered_to: 1736125230}
commands:
- systemctl start --no-block pgha-check@restore-test.service
