platform: el8
arguments:
  paths: {/data/pgdata: postgresql_db_t, /var/lib/pgsql/.ssh: ssh_home_t}
facts:
  SelinuxLabels: 
    rules: {"/data/pgdata(/.*)?": postgresql_db_t, '/var/lib/pgsql/\.ssh(/.*)?': ssh_home_t}
    files: {/data/pgdata: default_t, /var/lib/pgsql/.ssh: ssh_home_t}
commands:
- for path in /data/pgdata ; do restorecon -R "$path/" || exit 1; done
