facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/firewalld/policies/pgha.xml: {mode: '644'}
    units: {firewalld.service: running}
  HostOrigins:
    footprint:
      enabled: [firewalld.service]
commands:
- rm -f /etc/firewalld/policies/pgha.xml /etc/firewalld/policies/pgha.xml.* && firewall-cmd --reload >/dev/null
