"""Clusters without a repository host: `make test-bucket`."""
