facts:
  MajorProgress:
    plan: null
noop: they are removed
