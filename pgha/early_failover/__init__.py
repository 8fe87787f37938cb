"""The service that releases the leader lock of a lost primary before its TTL has passed.

Deploys copy this package to the database hosts, where it runs with Patroni's Python. So it imports
nothing else of this project. tests/early_failover_model.py is the model of its protocol.
"""
