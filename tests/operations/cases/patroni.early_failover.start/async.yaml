cluster: {cluster_durability: async}
facts:
  FilesAndUnits: {paths: none}
noop: commits do not wait for replicas
