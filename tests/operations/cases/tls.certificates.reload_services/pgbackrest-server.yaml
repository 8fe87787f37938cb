cluster: {pgbackrest_transport: tls}
host: pgbackrest
facts:
  Handshakes: {in turn: [{but: {8432: another}}, {}]}
commands:
- systemctl reload pgbackrest-server.service
