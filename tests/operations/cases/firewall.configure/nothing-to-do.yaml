facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-firewall.service: running}
noop: the rules are already loaded
