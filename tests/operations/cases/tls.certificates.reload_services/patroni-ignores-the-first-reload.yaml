facts:
  Handshakes: {in turn: [{but: {8008: another}}, {but: {8008: another}}, {but: {8008: another}}, {but: {8008: another}}, {but: {8008: another}}, {}]}
commands:
- systemctl reload patroni.service && runuser -u postgres -- sh -c '[ ! -f "$0" ] || kill -HUP $(head -n 1 "$0")' /data/pgdata/postmaster.pid
- systemctl reload patroni.service && runuser -u postgres -- sh -c '[ ! -f "$0" ] || kill -HUP $(head -n 1 "$0")' /data/pgdata/postmaster.pid
