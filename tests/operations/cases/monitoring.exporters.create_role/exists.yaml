facts:
  MonitoringRole: {in_recovery: false, exists: true}
noop: the role exists
