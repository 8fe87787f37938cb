arg:
  url: https://10.0.0.11:8008
  patroni_config: /etc/patroni/config.yml
  data_dir: /data/pgdata
  psql: /usr/lib/postgresql/18/bin/psql
  port: 5432
command: |-
  cd / && read_json() { value=$("$@" 2>/dev/null) || value=null; printf "%s\n" "$value"; }; read_json as_owner cat /data/pgdata/patroni.dynamic.json ; read_json curl --silent --fail --noproxy '*' --max-time 5 --cacert /etc/pgha/ca.crt https://10.0.0.11:8008/patroni ; for file in /etc/patroni/config.yml /data/pgdata/pg_hba.conf /data/pgdata/postgresql.conf ; do read_json as_owner stat -c %.Y "$file"; done; date +%s.%N ; read_json env PGOPTIONS=SAFE runuser -u postgres -- /usr/lib/postgresql/18/bin/psql -XAtq -p 5432 -c 'SELECT json_build_object('"'"'loaded'"'"', extract(epoch FROM pg_conf_load_time()), '"'"'waiting'"'"', (SELECT coalesce(json_agg(name), '"'"'[]'"'"') FROM pg_settings WHERE pending_restart AND NOT starts_with(name, '"'"'recovery_target'"'"')))'
requires_command: curl
output: |
  {"ttl": 30}
  {"state": "running"}
  1700000000.110000000
  1700000000.120000000
  1700000000.130000000
  1700000900.000000000
  null
fact: null
