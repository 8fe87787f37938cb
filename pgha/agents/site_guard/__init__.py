"""The service that lets only one of two sites accept writes, and changes their roles.

Deploys copy this package to the database hosts, where it runs with Patroni's Python. So it imports
nothing else of this project.
"""
