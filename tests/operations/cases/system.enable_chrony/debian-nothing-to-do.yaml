platform: debian
facts:
  FilesAndUnits: {units: {chrony.service: running}}
noop: already running
