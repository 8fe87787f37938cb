"""The files on hosts, and their scripts."""
