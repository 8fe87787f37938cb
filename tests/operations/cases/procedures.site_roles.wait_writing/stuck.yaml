cluster: {cluster_standby: ../lyon}
arguments: {until_followed: true}
facts:
  BothSites: granted
refuses: [a primary at this site, No site accepts writes]
