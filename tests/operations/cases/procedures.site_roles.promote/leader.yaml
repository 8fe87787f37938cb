cluster: {cluster_standby: ../lyon}
facts:
  BothSites: follows
commands:
- runuser -u postgres -- /usr/local/bin/pgha-site promote
