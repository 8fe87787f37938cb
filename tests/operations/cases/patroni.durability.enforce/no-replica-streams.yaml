facts:
  PatroniConfig: {but: {synchronous_mode_strict: false}}
  PatroniStatus: {node1: leader, node2: stopped, node3: stopped}
noop: it would stop writes
