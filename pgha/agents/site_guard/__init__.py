"""The service that lets only one of two sites accept writes, and changes their roles."""
