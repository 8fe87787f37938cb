arguments:
  parts: [haproxy]
facts:
  MatchingPaths: []
noop: already stopped
