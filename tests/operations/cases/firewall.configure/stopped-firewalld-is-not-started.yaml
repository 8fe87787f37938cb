facts:
  FilesAndUnits:
    but: {/usr/sbin/firewalld: {}}
    units: {firewalld.service: stopped}
commands:
- write /etc/systemd/system/pgha-firewall.service root:root 644
- write /usr/local/sbin/pgha-firewall root:root 755 if {} check && systemctl -q enable pgha-firewall.service && systemctl restart pgha-firewall.service
- write /etc/firewalld/policies/pgha.xml root:root 644 && if systemctl is-active -q firewalld.service; then firewall-cmd --check-config >/dev/null && firewall-cmd --reload >/dev/null; else firewall-offline-cmd --check-config >/dev/null; fi && rm -f /etc/firewalld/policies/pgha.xml.pgha-kept || { mv -f /etc/firewalld/policies/pgha.xml.pgha-kept /etc/firewalld/policies/pgha.xml 2>/dev/null || rm -f /etc/firewalld/policies/pgha.xml; exit 1; }
