arg:
  work_dir: /data/pgdata.restore
command: |-
  as_owner cat /data/pgdata.restore/review && echo end || echo unknown
output: |
  ["role eve", "SUPERUSER", true]
  end
fact:
- [role eve, SUPERUSER, true]
