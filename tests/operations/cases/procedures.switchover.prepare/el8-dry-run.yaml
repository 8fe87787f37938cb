platform: el8
executing: false
arguments: {candidate: null}
facts: {}
commands:
- cd / && PGOPTIONS='-c role=none -c default_transaction_read_only=off -c statement_timeout=0 -c lock_timeout=0 -c transaction_timeout=0' runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -v ON_ERROR_STOP=1 -p 5432
