cluster: {cluster_durability: quorum}
facts:
  PatroniConfig: {but: {}}
  PatroniStatus: {node1: leader, node2: stopped, node3: stopped}
  ParameterValues: {server: {synchronous_standby_names: ''}, overrides: []}
noop: the primary commits alone
