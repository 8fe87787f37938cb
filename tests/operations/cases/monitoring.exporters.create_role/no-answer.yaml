facts:
  MonitoringRole: null
  LoginError: the database system is starting up
refuses:
- 'PostgreSQL does not answer: the database system is starting up'
