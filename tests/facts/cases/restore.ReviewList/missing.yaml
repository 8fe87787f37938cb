arg:
  work_dir: /data/pgdata.restore
command: |-
  as_owner cat /data/pgdata.restore/review && echo end || echo unknown
output: |
  unknown
fact: null
