"""What `pgha try` has measured on a copy, and its report."""
