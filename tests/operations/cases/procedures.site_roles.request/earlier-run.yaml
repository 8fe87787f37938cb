cluster: {cluster_standby: ../lyon}
facts:
  BothSites: granted
noop: done by another host, or by an earlier run
