facts:
  FilesAndUnits: {paths: none}
  EtcdVotes: [node1]
refuses:
- timed out after 120 s waiting for etcd to become healthy
- Look at `journalctl -u etcd` there, and at the firewall between the members. A first start needs most members in one run.
