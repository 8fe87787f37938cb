cluster: {cluster_standby: ../lyon}
facts:
  BothSites: {in turn: [follows, granted]}
commands:
- runuser -u postgres -- /usr/local/bin/pgha-site request
