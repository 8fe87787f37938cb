cluster:
  postgresql_databases: {main: {owner: app}, app: {state: absent}}
facts:
  ServerObjects: ready
refuses:
- the database app is set to absent, and would be dropped with all its data
- Add --data drop=app to drop it.
