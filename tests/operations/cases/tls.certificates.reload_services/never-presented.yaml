facts:
  Handshakes: {but: {5432: another}}
commands:
- systemctl reload patroni.service && runuser -u postgres -- sh -c '[ ! -f "$0" ] || kill -HUP $(head -n 1 "$0")' /data/pgdata/postmaster.pid
- systemctl reload patroni.service && runuser -u postgres -- sh -c '[ ! -f "$0" ] || kill -HUP $(head -n 1 "$0")' /data/pgdata/postmaster.pid
refuses:
- waiting for the services of postgres@node1 to present the new certificate
