facts:
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
peers:
  pgbackrest: {RepositoryInfo: {backups: [], unreadable: ''}}
noop: the status follows at the end
