cluster: {cluster_standby: ../lyon}
facts:
  FilesAndUnits: {paths: desired, units: {pgha-site.service: running}}
noop: already running with this configuration
