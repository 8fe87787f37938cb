host: haproxy
peers:
  node1:
    MajorProgress:
      state: failed
noop: the primary does not wait for this
