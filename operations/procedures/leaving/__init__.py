"""Leaving: remove hosts from a cluster, or the cluster from all its hosts."""
