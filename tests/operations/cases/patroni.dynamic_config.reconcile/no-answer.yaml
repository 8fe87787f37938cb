facts:
  PatroniConfig: null
  PatroniCluster: {node1: start failed}
refuses:
- "waiting for Patroni's dynamic configuration: it is start"
- Look at `patronictl list` and `journalctl -u patroni` there.
