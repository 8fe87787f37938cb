arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
command: cd / && sql() { printf '%s\n' "$2" | env PGOPTIONS='SAFE_17_READING -c timescaledb.disable_load=on' runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1 -d "$1" 2>/dev/null; }; names=$(sql postgres 'SELECT '"'"'postgresql:///'"'"' || regexp_replace(encode(namesend(datname), '"'"'hex'"'"'), '"'"'..'"'"', '"'"'%\&'"'"', '"'"'g'"'"') FROM pg_database WHERE datallowconn AND datconnlimit <> -2' ) && for name in $names; do sql "$name" 'SELECT to_json(probin) FROM pg_proc, pg_config WHERE probin IS NOT NULL AND name = '"'"'PKGLIBDIR'"'"' AND (pg_stat_file( replace(CASE WHEN probin LIKE '"'"'%/%'"'"' THEN probin ELSE '"'"'$libdir/'"'"' || probin END, '"'"'$libdir'"'"', setting) || CASE WHEN probin LIKE '"'"'%.so'"'"' THEN '"'"''"'"' ELSE '"'"'.so'"'"' END, true)).size IS NULL' || echo unreadable ; done | sort -u && echo end || echo unreadable
output:
- end
fact: []
