executing: false
facts:
  EtcdVotes: null
noop: healthy, or without a quorum of others
