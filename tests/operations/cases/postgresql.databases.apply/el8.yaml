platform: el8
facts:
  ServerObjects: bare
commands:
- command: cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1
  stdin_has:
  - CREATE DATABASE "app" OWNER "app";
