facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/pgbackrest.conf: absent}
commands:
- write /etc/pgbackrest.conf postgres:postgres 600
