arguments:
  role: primary
facts:
  MajorProgress:
    plan: null
    version: 19
noop: this member is upgraded
