cluster: {cluster_standby: ../lyon}
facts:
  InstalledPackages: {patroni: 4.0.7-3}
refuses: [a second site needs Patroni 4.1]
