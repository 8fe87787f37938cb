"""The service on each member that keeps a failover from losing commits, and starts it early.

+ gate: which member may be promoted. It alone decides whether a commit can be lost.
+ votes: when the leader lock moves before its TTL has passed
+ probes, selftest, pulse: whether the primary is lost, and whether a member hangs
+ cancels: keeps cancel requests away from commits that no replica confirms

tests/agents/failover_model.py is the model of its protocol.
"""
