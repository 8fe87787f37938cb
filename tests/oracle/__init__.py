"""Generated accidents on a local PostgreSQL, and what their undo has to return."""
