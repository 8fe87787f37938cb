host: pgbackrest
cluster: {pgbackrest_unprotected: [main]}
facts:
  FilesAndUnits: {paths: none, but: {/usr/local/sbin/pgha-seals: {mode: '755'}}}
commands:
- '{ [ ! -e /etc/systemd/system/pgha-seals.timer ] || systemctl disable --now pgha-seals.timer pgha-seals.service; } && rm -rf /etc/systemd/system/pgha-seals.timer /etc/systemd/system/pgha-seals.service /var/lib/pgha-seals /etc/pgha/seals.json /usr/local/lib/pgha/seals-* /usr/local/sbin/pgha-seals && systemctl daemon-reload'
