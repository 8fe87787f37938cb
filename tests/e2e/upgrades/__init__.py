"""Upgrades of one cluster, in the order of the files: `make test-upgrades`."""
