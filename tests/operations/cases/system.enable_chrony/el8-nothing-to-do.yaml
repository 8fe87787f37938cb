platform: el8
facts:
  FilesAndUnits: {units: {chronyd.service: running}}
noop: already running
