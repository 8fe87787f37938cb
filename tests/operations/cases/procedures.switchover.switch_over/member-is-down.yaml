# The pools are paused by now. The next operation resumes them, and the one after that fails.
arguments: {candidate: null}
facts:
  PatroniStatus: {node1: leader, node2: streaming, node3: stopped}
peers:
  haproxy: {FilesAndUnits: {units: {pgha-pause-pools.service: running}}}
noop: "not switching over: the cluster is no longer ready"
