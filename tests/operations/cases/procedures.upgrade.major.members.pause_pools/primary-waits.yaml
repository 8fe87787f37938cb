host: haproxy
peers:
  node1:
    MajorProgress:
      state: waiting
commands:
- systemctl start pgha-pause-pools.service || true
