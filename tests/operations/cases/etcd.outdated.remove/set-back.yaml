# The virtual machine was set back to a snapshot.
host: node3
facts:
  EtcdVotes: [node1, node2]
  LastError: tocommit(52) is out of range [lastIndex(17)]. Was the raft log corrupted, truncated, or lost?
commands:
- systemctl stop etcd.service && rm -rf /var/lib/etcd/pgha/member
logs:
- "etcd on node3 was set back to older data: replacing this member"
