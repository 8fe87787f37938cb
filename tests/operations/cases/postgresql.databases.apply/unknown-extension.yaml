cluster:
  postgresql_databases: {app: {extensions: [hypopgg]}}
facts:
  ServerObjects: ready
refuses:
- there is no extension hypopgg, which postgresql_databases.app needs
- add its package to postgresql_packages
