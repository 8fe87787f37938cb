arg:
- /usr/lib/postgresql/18/bin/psql
- 5432
command: cd / && grep -HsE '^[[:space:]]*archive-push-queue-max[[:space:]]*=' /etc/pgbackrest.conf /etc/pgbackrest/pgbackrest.conf /etc/pgbackrest/conf.d/*.conf /etc/pgha/pgbackrest-push-*.conf; runuser -u postgres -- sh -c 'cat /var/spool/pgbackrest/archive/*/out/*.error /var/spool/pgbackrest/*/archive/*/out/*.error 2>/dev/null | awk '"'"'/^[0-9]+$/ { next } /Error[]:]/ || !text { text = $0 } END { if (text) print "error " text }'"'"''; timeout 15 env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -c 'SELECT json_build_object( '"'"'is_primary'"'"', NOT pg_is_in_recovery() OR current_setting('"'"'primary_slot_name'"'"') = '"'"'pgha_site'"'"', '"'"'bytes'"'"', count(*) * pg_size_bytes(current_setting('"'"'wal_segment_size'"'"')), '"'"'seconds'"'"', coalesce(floor(extract(epoch FROM now() - min(modification))), 0), '"'"'failing'"'"', (SELECT coalesce(last_failed_wal, '"'"''"'"') FROM pg_stat_archiver WHERE last_failed_time > coalesce(last_archived_time, '"'"'-infinity'"'"')), '"'"'command'"'"', current_setting('"'"'archive_command'"'"')) FROM pg_ls_archive_statusdir() WHERE name ~ '"'"'^[0-9A-F]{24}[.]ready$'"'"'' 2>/dev/null || echo null
output: 'null'
fact:
  is_primary: false
  bytes: null
  seconds: 0
  failing: ''
  error: ''
  limits: []
