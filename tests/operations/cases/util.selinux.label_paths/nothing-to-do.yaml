platform: el8
arguments:
  paths: {/data/pgdata: postgresql_db_t, /var/lib/pgsql/.ssh: ssh_home_t}
facts:
  SelinuxLabels: 
    rules: {"/data/pgdata(/.*)?": postgresql_db_t, '/var/lib/pgsql/\.ssh(/.*)?': ssh_home_t}
    files: {/data/pgdata: postgresql_db_t, /var/lib/pgsql/.ssh: ssh_home_t}
noop: already labeled
