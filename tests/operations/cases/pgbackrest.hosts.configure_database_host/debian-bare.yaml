platform: debian
facts:
  FilesAndUnits: {paths: none}
commands:
- create /var/spool/pgbackrest postgres:postgres 750
- create /var/log/pgbackrest postgres:postgres 750
- write /etc/pgbackrest.conf postgres:postgres 600
- write /usr/local/bin/pgha-archive-get root:root 755
- write /usr/local/bin/pgha-timelines root:root 755
- write /usr/local/bin/pgha-create-replica root:root 755
- write /usr/local/bin/pgha-mark-received root:root 755
- write /usr/local/bin/pgha-pgbackrest-push root:root 755
