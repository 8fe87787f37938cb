arguments: {candidate: node3}
facts:
  PatroniConfig: {}
  PatroniStatus: {node1: leader, node2: streaming synchronous lag=9, node3: streaming synchronous}
peers:
  haproxy: {FailedLogins: {node3: timeout expired}}
refuses: ['node3 could not take over (clients): haproxy cannot connect to it: timeout expired']
