facts:
  AppliedConfiguration: {waiting: [max_connections], flagged: true}
noop: node1 has applied the configuration
