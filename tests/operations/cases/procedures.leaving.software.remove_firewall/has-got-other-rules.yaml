facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/firewalld/policies/pgha.xml: {mode: '644'}
    units: {firewalld.service: running}
  HostOrigins:
    footprint:
      packages: [firewalld]
  MatchingPaths: [/etc/firewalld/zones/public.xml]
commands:
- rm -f /etc/firewalld/policies/pgha.xml /etc/firewalld/policies/pgha.xml.* && firewall-cmd --reload >/dev/null
