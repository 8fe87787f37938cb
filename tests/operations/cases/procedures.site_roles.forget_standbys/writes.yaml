cluster: {cluster_standby: ../lyon}
facts:
  BothSites: writes
noop: this site does not follow, or another host does this
