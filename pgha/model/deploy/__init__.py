"""What the hosts have applied, and what the next deploy changes."""
