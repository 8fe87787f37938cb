host: node2
arguments:
  role: replicas
facts:
  MajorProgress:
    state: committed
  LastRun: failed
peers:
  node1:
    MajorProgress:
      state: started
      version: 19
refuses:
- the upgrade has stopped on node2
