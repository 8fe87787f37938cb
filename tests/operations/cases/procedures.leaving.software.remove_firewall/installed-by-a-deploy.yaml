facts:
  FilesAndUnits:
    paths: none
    but:
      /etc/firewalld/policies/pgha.xml: {mode: '644'}
    units: {firewalld.service: running}
  HostOrigins:
    footprint: {}
commands:
- systemctl disable --now firewalld.service && rm -f /etc/firewalld/policies/pgha.xml /etc/firewalld/policies/pgha.xml.*
