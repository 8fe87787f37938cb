"""The services that run on the members. A deploy copies these packages there."""
