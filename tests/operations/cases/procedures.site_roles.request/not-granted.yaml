cluster: {cluster_standby: ../lyon}
facts:
  BothSites: follows
commands:
- runuser -u postgres -- /usr/local/bin/pgha-site request
refuses: [the other site to grant the request, It still accepts writes]
