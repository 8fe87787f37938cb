arg:
  work_dir: /data/pgdata.restore
command: |-
  as_owner cat /data/pgdata.restore/log 2>/dev/null; echo end
output: 'pgha: restoring 20260101-010000F

  pgha: restored 20260101-010000F

  2026-03-01 12:00:00.000 UTC [7] LOG:  recovery stopping before commit of transaction 745, time 2026-03-01 11:00:01.000001+00

  2026-03-01 12:00:00.000 UTC [7] LOG:  redo done at 0/3000110 system usage: CPU: user: 0.00 s

  2026-03-01 12:00:00.000 UTC [7] LOG:  last completed transaction was at log time 2026-03-01 10:59:59.5+00

  2026-03-01 12:00:00.000 UTC [7] LOG:  selected new timeline ID: 4

  end

  '
fact:
  stopped: before commit of transaction 745, time 2026-03-01 11:00:01.000001+00
  last: '2026-03-01 10:59:59.5+00'
  lsn: 0/3000110
  timeline: '4'
  label: 20260101-010000F
  disabled: ''
  subscriptions: ''
