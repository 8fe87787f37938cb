facts:
  AppliedConfiguration:
    in turn:
      - but: {postgresql.parameters.jit: "off", pgha_applied.postgresql.parameters.jit: "off"}
      - {reloaded: false}
      - {}
noop: node1 has applied the configuration
