"""Temporary copies of the cluster: for `pgha psql --at` and `pgha try`, and to put data back."""
