arg:
  stanza: pgha
  labels: [20260301-010000F, 20260302-010000F]
  repository: 2
command: cd / && backrest() { runuser -u postgres -- pgbackrest --repo=2 --io-timeout=5 --log-level-console=off --stanza pgha "$@" 2>/dev/null; }; for label in 20260301-010000F 20260302-010000F; do backrest --output=json --set="$label" info || echo null; echo; done
requires_command: pgbackrest
output: |
  [{"backup":[{"label":"20260301-010000F","tablespace":[{"destination":"/srv/far","name":"far","oid":16384}]}]}]

  [{"backup":[{"label":"20260302-010000F","tablespace":null}]}]

fact:
  20260301-010000F: [far at /srv/far]
  20260302-010000F: []
