"""The service on each member that keeps a failover from losing commits, and starts it early.

+ gate: which member may be promoted. It alone decides whether a commit can be lost.
+ votes: when the leader lock of a lost primary is released before its TTL has passed
+ cancels: keeps cancel requests away from commits that no replica confirms

Deploys copy this package to the database hosts, where it runs with Patroni's Python. So it imports
nothing else of this project. tests/pgha/agents/failover_model.py is the model of its protocol.
"""
