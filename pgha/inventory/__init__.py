"""What a user's inventory can import."""
