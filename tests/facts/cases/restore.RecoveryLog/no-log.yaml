arg:
  work_dir: /data/pgdata.restore
command: |-
  as_owner cat /data/pgdata.restore/log 2>/dev/null; echo end
output: 'end

  '
fact:
  stopped: ''
  last: ''
  lsn: ''
  timeline: ''
  label: ''
  disabled: ''
  subscriptions: ''
