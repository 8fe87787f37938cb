facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/firewalld/policies/pgha.xml: {}}
    units: {firewalld.service: running}
noop: the rules are already loaded
