platform: el8
arguments:
  paths: {/data/pgdata: postgresql_db_t, /var/lib/pgsql/.ssh: ssh_home_t}
facts:
  SelinuxLabels: {rules: {}, files: {/data/pgdata: default_t, /var/lib/pgsql/.ssh: postgresql_db_t}}
commands:
- 'command -v semanage >/dev/null || dnf -y -q install policycoreutils-python-utils || { echo ''HINT: Install the package that contains semanage.'' >&2; exit 1; }'
- semanage fcontext -a -t postgresql_db_t '/data/pgdata(/.*)?' 2>/dev/null || semanage fcontext -m -t postgresql_db_t '/data/pgdata(/.*)?'
- semanage fcontext -a -t ssh_home_t '/var/lib/pgsql/\.ssh(/.*)?' 2>/dev/null || semanage fcontext -m -t ssh_home_t '/var/lib/pgsql/\.ssh(/.*)?'
- for path in /data/pgdata /var/lib/pgsql/.ssh ; do restorecon -R "$path/" || exit 1; done
