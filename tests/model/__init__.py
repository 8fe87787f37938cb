"""What the cluster should be."""
