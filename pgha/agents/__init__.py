"""The programs that run on the members. A deploy or an upgrade copies these packages there."""
