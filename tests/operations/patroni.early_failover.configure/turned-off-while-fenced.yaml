cluster: {cluster_early_failover: false}
facts:
  FilesAndUnits: {paths: none, but: {/var/lib/pgha-early-failover/fence: {}}}
refuses: ["cannot turn off early failover: node1 is fenced from a lost primary"]
