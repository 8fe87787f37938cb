platform: el8
arguments:
  paths: {/data/pgdata: postgresql_db_t, /var/lib/pgsql/.ssh: ssh_home_t}
facts:
  SelinuxLabels: null
refuses: ["could not read the SELinux labels of /data/pgdata, /var/lib/pgsql/.ssh", "ls -dZ"]
