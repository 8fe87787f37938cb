# The other members may lack entries that this one has.
host: node3
facts:
  EtcdVotes: [node1]
  LastError: tocommit(52) is out of range [lastIndex(17)]. Was the raft log corrupted, truncated, or lost?
noop: healthy, or without a quorum of others
