facts:
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/default/etcd: changed}
    units: {etcd.service: running}
  EtcdVotes:
    in turn:
      - [node1, node2, node3]
      - [node2, node3]
commands:
- write /etc/default/etcd root:root 644
- systemctl daemon-reload && systemctl stop etcd.service && systemctl start --no-block etcd.service
refuses:
- timed out after 120 s waiting for this etcd member to become healthy
- Look at `journalctl -u etcd` there, and at the firewall between the members.
