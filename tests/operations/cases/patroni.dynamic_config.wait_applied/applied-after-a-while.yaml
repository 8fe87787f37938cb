facts:
  AppliedConfiguration:
    in turn:
      - null
      - {but: {ttl: 45}}
      - {loaded: false}
      - {}
noop: node1 has applied the configuration
