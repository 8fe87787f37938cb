facts:
  FilesAndUnits: {paths: desired, but: {/etc/pgbackrest.conf: changed}}
commands:
- command: write /etc/pgbackrest.conf postgres:postgres 600
  stdin_has:
  - |
    # Managed by pgha: the next deploy overwrites manual changes.
    [global]
    repo1-host=10.0.0.41
    repo1-host-user=postgres
    archive-async=y
  - |
    log-level-file=detail

    [pgha]
    pg1-path=/data/pgdata
