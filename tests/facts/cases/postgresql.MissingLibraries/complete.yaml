arg:
  psql: /usr/pgsql-18/bin/psql
  port: 5432
command: cd / && sql() { printf '%s\n' "$1" | runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432 2>/dev/null; }; names=$(sql 'SELECT datname FROM pg_database WHERE datallowconn AND datconnlimit <> -2') && printf '%s\n' "$names" | while IFS= read -r name; do PGDATABASE=$name PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0 -c search_path=pg_catalog -c timescaledb.disable_load=on -c lock_timeout=10s' PGCONNECT_TIMEOUT=30 sql 'SELECT to_json(probin) FROM pg_proc, pg_config WHERE probin IS NOT NULL AND name = '"'"'PKGLIBDIR'"'"' AND (pg_stat_file( replace(CASE WHEN probin LIKE '"'"'%/%'"'"' THEN probin ELSE '"'"'$libdir/'"'"' || probin END, '"'"'$libdir'"'"', setting) || CASE WHEN probin LIKE '"'"'%.so'"'"' THEN '"'"''"'"' ELSE '"'"'.so'"'"' END, true)).size IS NULL' || echo unreadable ; done | sort -u && echo end || echo unreadable
output:
- end
fact: []
