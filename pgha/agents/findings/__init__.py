"""Finds what stops applications on a member, soon will, or gives them wrong data.

`pgha check`, `pgha status` and the alerts all get their findings from here. It runs as postgres
with Patroni's Python, 3.10 or newer. Its queries are in templates/findings/.
"""
