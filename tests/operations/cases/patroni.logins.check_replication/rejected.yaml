facts:
  PatroniStatus: {node1: streaming, node2: leader, node3: streaming}
  ReplicationLogin: false
refuses:
- timed out after 120 s waiting for replication with the new password
- Then run this again, or deploy.
