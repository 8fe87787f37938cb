host: pgbackrest
facts:
  LastRun: {in turn: [running, succeeded]}
  ScheduledCheckResults: {}
commands:
- systemctl start --no-block pgha-check@restore-test.service
refuses: [pgha-check@restore-test has never run, journalctl -u pgha-check@restore-test]
