"""Which backup and timeline lead to a recovery target."""
