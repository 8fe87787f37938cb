platform: el8
arguments: {booleans: [haproxy_connect_any, keepalived_connect_any]}
facts:
  SelinuxBooleans: {haproxy_connect_any: false, keepalived_connect_any: false}
commands:
- setsebool -P haproxy_connect_any=on keepalived_connect_any=on
