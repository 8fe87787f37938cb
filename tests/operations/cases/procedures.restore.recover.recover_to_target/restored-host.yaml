host: node2
facts:
  LastRun: {in turn: [running, succeeded]}
  RestoreProgress: {plan: ours}
commands:
- systemctl start --no-block pgha-restore@recover.service
