host: node2
facts:
  RestoreProgress: {plan: ours, mark: restored 20260301-010000F}
  FilesAndUnits: {paths: desired}
noop: the plan is already written
