host: haproxy
facts:
  Handshakes: {in turn: [{but: {6432: another}}, {}]}
commands:
- systemctl reload pgbouncer.service
