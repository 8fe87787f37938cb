"""The command `pgha`."""
