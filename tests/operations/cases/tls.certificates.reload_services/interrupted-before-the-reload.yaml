facts:
  Handshakes: {in turn: [{but: {5432: another, 8008: another}}, {but: {5432: another}}, {}]}
commands:
- systemctl reload patroni.service && runuser -u postgres -- sh -c '[ ! -f "$0" ] || kill -HUP $(head -n 1 "$0")' /data/pgdata/postmaster.pid
