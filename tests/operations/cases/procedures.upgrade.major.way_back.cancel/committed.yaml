facts:
  MajorProgress:
    state: committed
noop: there is no interrupted upgrade here
