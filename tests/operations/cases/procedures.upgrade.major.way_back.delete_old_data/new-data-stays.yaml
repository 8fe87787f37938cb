host: node3
facts:
  MajorProgress:
    state: finished
    version: 19
noop: it is deleted
