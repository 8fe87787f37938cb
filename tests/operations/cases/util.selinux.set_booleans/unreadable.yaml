platform: el8
arguments: {booleans: [haproxy_connect_any, keepalived_connect_any]}
facts:
  SelinuxBooleans: {}
refuses: [could not read the SELinux booleans haproxy_connect_any, getsebool]
