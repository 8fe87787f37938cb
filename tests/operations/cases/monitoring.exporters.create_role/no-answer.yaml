facts:
  MonitoringRole: null
refuses:
- PostgreSQL does not answer
