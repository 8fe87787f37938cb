"""What several modules of end-to-end tests share."""
