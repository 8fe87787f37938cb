"""A temporary copy for people and their programs: `pgha psql --at` and `pgha try`."""
