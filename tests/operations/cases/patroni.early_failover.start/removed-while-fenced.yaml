cluster: {cluster_durability: async}
facts:
  FilesAndUnits: {paths: none, but: {/var/lib/pgha-early-failover/fence: {}}}
refuses: ["cannot remove the gate for promotions: node1 is fenced from other members"]
