facts:
  MonitoringRole: {in_recovery: true, exists: false}
noop: replicated from the primary
