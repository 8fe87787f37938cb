"""Finds what stops applications on a member, soon will, or gives them wrong data.

`pgha check`, `pgha status` and the alerts all get their findings from here. It runs as postgres.
Its queries are in templates/findings/.
"""
