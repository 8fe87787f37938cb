# Without this, PostgreSQL loses its shared memory when the last session of its user ends.
host: pgbackrest
arguments: {has_ordinary_postgres: true}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/logind.conf.d/50-pgha.conf: absent}
commands:
- command: write /etc/systemd/logind.conf.d/50-pgha.conf root:root 644 && systemctl restart systemd-logind
  stdin_has:
  - RemoveIPC=no
