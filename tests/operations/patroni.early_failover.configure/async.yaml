cluster: {cluster_durability: async}
facts:
  FilesAndUnits: {paths: none}
noop: failovers wait for the leader lock to expire
