"""Tells pgha-archive-get whether a segment of an earlier timeline ends before the fork."""
