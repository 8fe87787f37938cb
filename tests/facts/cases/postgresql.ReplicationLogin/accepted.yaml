arg:
  psql: /usr/pgsql-18/bin/psql
  passfile: /var/lib/pgsql/.pgpass_patroni
  address: 10.0.0.11
  port: 5432
  tls: sslmode=verify-full sslrootcert=/etc/pgha/ca.crt
command: cd / && runuser -u postgres -- env PGPASSFILE=/var/lib/pgsql/.pgpass_patroni /usr/pgsql-18/bin/psql -XAtqw -d 'host=10.0.0.11 port=5432 user=replicator replication=true connect_timeout=5 sslmode=verify-full sslrootcert=/etc/pgha/ca.crt' -c IDENTIFY_SYSTEM >/dev/null 2>&1 && echo yes || echo no
output: 'yes

  '
fact: true
