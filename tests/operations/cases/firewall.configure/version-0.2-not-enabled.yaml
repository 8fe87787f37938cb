facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/firewalld/policies/pgha.xml: {}}
    units: {firewalld.service: disabled}
commands:
- systemctl enable --now firewalld.service
