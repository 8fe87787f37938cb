platform: el8
executing: false
arguments: {candidate: null}
facts: {}
commands:
- cd / && env PGOPTIONS=SAFE_17 runuser -u postgres -- /usr/pgsql-18/bin/psql -XAtq -p 5432 -v ON_ERROR_STOP=1 || test $? = 2
