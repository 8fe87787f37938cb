arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
command: cd / && env PGOPTIONS=SAFE runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -w -c '' 2>&1 || true
output: |
  psql: error: connection to server on socket "/run/postgresql/.s.PGSQL.5432" failed: No such file or directory
      Is the server running locally and accepting connections on that socket?
fact: 'connection to server on socket "/run/postgresql/.s.PGSQL.5432" failed: No such file or directory'
