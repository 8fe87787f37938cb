facts:
  FilesAndUnits:
    paths: desired
    units: {pgha-watchdog.service: running}
noop: already provided
