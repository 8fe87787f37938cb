platform: debian
facts:
  FilesAndUnits: {paths: none}
commands:
- write /usr/local/bin/pgha-ends-before root:root 755 if fork-DIGEST imports && for each in /usr/local/lib/pgha/fork-* ; do [ "$each" = /usr/local/lib/pgha/fork-DIGEST ] || rm -rf "$each"; done
- create /var/spool/pgbackrest postgres:postgres 750
- create /var/log/pgbackrest postgres:postgres 750
- write /etc/pgbackrest.conf postgres:postgres 600
- write /usr/local/bin/pgha-archive-get root:root 755
- write /usr/local/bin/pgha-timelines root:root 755
- write /usr/local/bin/pgha-create-replica root:root 755
- write /usr/local/bin/pgha-mark-received root:root 755
- write /usr/local/bin/pgha-pgbackrest-push root:root 755
