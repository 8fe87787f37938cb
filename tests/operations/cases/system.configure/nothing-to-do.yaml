arguments: {in_container: false}
facts:
  FilesAndUnits: {paths: desired}
noop: already set
