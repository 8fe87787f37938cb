# It was started before the drop-in that sets its user.
host: haproxy
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/pgbouncer.service.d/pgha.conf: {mtime: 3000}}
    units: {pgbouncer.service: running}
commands:
- systemctl daemon-reload && systemctl enable pgbouncer.service && systemctl restart pgbouncer.service && rm -f /usr/local/bin/pgha-renew-pools
