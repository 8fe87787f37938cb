platform: debian
facts:
  FilesAndUnits: {paths: none}
commands:
- write /etc/firewalld/policies/pgha.xml root:root 644 && if systemctl is-active -q firewalld.service; then firewall-cmd --check-config >/dev/null && firewall-cmd --reload >/dev/null && systemctl -q enable firewalld.service; else firewall-offline-cmd --check-config >/dev/null && systemctl unmask firewalld.service && systemctl enable --now firewalld.service; fi && rm -f /etc/firewalld/policies/pgha.xml.pgha-kept || { mv -f /etc/firewalld/policies/pgha.xml.pgha-kept /etc/firewalld/policies/pgha.xml 2>/dev/null || rm -f /etc/firewalld/policies/pgha.xml; exit 1; }
