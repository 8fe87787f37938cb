facts: {FilesAndUnits: {paths: none, but: {/etc/pgha/pgbackrest-source.conf: changed, /etc/pgha/source_known_hosts: changed}}}
commands:
- rm -rf /etc/pgha/pgbackrest-source.conf /etc/pgha/source_known_hosts
