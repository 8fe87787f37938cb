arguments: {candidate: node2}
facts:
  PatroniStatus: {node1: leader, node2: streaming synchronous, node3: streaming}
  PatroniConfig: null
  LogicalSlots: {in_recovery: false, slots: {orders: {survives: true, is_lost: false}}}
peers:
  node2: &copying
    LogicalSlots: {in_recovery: true, slots: {orders: {is_copy: false}}}
  node3: *copying
refuses:
- waiting for node2 to have all commits and replication slots
