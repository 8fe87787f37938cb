cluster: {cluster_standby: ../lyon}
facts:
  FilesAndUnits: {paths: desired}
noop: already installed
