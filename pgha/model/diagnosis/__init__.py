"""What pgha concludes: about the last failover, the next one, and a migration on a copy."""
