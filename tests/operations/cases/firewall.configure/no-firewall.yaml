arguments: {ssh_port: 2222}
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/systemd/system/pgha-firewall.service root:root 644
- command: write /usr/local/sbin/pgha-firewall root:root 755 if {} check && systemctl -q enable pgha-firewall.service && systemctl restart pgha-firewall.service
  stdin_has:
  - ip saddr 10.0.0.41/32 tcp dport 2222 accept
  - tcp dport { 2379, 2380, 5432, 8008 } tcp flags
