noop: the replicas have the same slots
