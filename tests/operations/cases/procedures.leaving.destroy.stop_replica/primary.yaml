facts:
  MatchingPaths: []
noop: this is no replica
