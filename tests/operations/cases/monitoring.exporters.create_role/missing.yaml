facts:
  MonitoringRole: {in_recovery: false, exists: false}
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - NOREPLICATION LOGIN PASSWORD NULL
  - GRANT pg_monitor TO monitoring;
  - GRANT CONNECT ON DATABASE postgres TO monitoring;
