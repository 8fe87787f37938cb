facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/firewalld/policies/pgha.xml: {}}
    units: {firewalld.service: stopped}
commands:
- systemctl enable --now firewalld.service
