arguments:
  parts: [postgres]
facts: {MatchingPaths: null}
refuses: [could not read the files of the cluster on node1]
