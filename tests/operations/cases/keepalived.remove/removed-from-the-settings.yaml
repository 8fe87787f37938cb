host: haproxy
facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/keepalived.service.d/pgha.conf: {}}}
commands:
- systemctl disable --now keepalived.service && rm -f /etc/keepalived/keepalived.conf /etc/systemd/system/keepalived.service.d/pgha.conf
