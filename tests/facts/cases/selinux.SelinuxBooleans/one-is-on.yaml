arg: {names: [haproxy_connect_any, keepalived_connect_any]}
command: for name in haproxy_connect_any keepalived_connect_any ; do getsebool "$name" 2>/dev/null; done; true
output: |
  haproxy_connect_any --> on
  keepalived_connect_any --> off
fact: {haproxy_connect_any: true, keepalived_connect_any: false}
