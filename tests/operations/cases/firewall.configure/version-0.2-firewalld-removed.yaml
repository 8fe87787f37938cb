facts:
  FilesAndUnits:
    but: {/etc/firewalld/policies/pgha.xml: {}}
commands:
- write /etc/systemd/system/pgha-firewall.service root:root 644
- write /usr/local/sbin/pgha-firewall root:root 755 if {} check && systemctl -q enable pgha-firewall.service && systemctl restart pgha-firewall.service
