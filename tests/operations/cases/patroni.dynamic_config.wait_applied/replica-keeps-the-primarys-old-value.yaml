# Patroni starts a standby with the old value, so PostgreSQL itself reports no pending restart.
facts:
  AppliedConfiguration: {flagged: true}
noop: node1 has applied the configuration
