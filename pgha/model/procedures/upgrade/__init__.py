"""The plans of minor and major upgrades."""
