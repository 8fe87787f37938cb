facts:
  FilesAndUnits:
    but: {/usr/local/sbin/pgha-firewall: {}, /etc/firewalld/policies/pgha.xml: {}}
    units: {firewalld.service: running}
commands:
- /usr/local/sbin/pgha-firewall remove
