"""A second session judges what `pgha try` reports."""
