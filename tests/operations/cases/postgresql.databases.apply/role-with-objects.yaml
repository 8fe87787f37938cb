cluster:
  postgresql_roles: {main: {}, app: {state: absent}}
  postgresql_databases: {main: {}}
facts:
  ServerObjects: ready
refuses:
- cannot drop the role app, which owns objects in app
- REASSIGN OWNED BY "app"
