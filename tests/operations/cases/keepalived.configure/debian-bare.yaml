cluster: 
  groups: {haproxy2: [haproxy]}
  addresses: {haproxy2: 10.0.0.32}
  haproxy_virtual_ip: 10.0.0.30
host: haproxy2
platform: debian
facts:
  InterfaceOf: eth0
  FilesAndUnits:
    paths: none
    units: {keepalived.service: stopped}
commands:
- write /etc/systemd/system/keepalived.service.d/pgha.conf root:root 644
- command: write /etc/keepalived/keepalived.conf root:root 644 if runuser -u nobody -- keepalived --config-test --use-file {} && systemctl daemon-reload && systemctl enable keepalived.service && systemctl restart keepalived.service
  stdin_has:
  - |
    priority 199
  - |
    unicast_src_ip 10.0.0.32
        unicast_peer {
            10.0.0.31
        }
        virtual_ipaddress {
            10.0.0.30/32 dev eth0
        }
