host: haproxy
arguments: {names: [haproxy, keepalived]}
facts:
  DivertedFiles: [/etc/haproxy/haproxy.cfg]
noop: already diverted
