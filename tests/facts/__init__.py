"""What is read from hosts."""
