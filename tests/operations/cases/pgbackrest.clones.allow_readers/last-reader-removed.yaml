host: pgbackrest
facts: {FilesAndUnits: {paths: none, but: {/var/lib/pgha-reader: changed}}}
commands:
- rm -rf /var/lib/pgha-reader/.ssh /etc/pgha/pgbackrest-reader.conf /usr/local/sbin/pgha-pgbackrest-reader && { ! getent passwd pgha-reader >/dev/null || { pkill -KILL -u pgha-reader; userdel pgha-reader; }; } && rm -rf /var/lib/pgha-reader
