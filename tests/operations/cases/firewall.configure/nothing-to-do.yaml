facts:
  FilesAndUnits:
    paths: desired
    units: {firewalld.service: running}
noop: the policy is already loaded
