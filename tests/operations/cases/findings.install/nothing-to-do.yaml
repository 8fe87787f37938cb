facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-verify-pages.timer: running}
noop: already installed
