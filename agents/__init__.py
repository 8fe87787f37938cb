"""The programs that run on the hosts, with Patroni's Python: 3.10 or newer.

Each imports only the standard library, itself and `common`. operations/util/programs.py puts
them on a host.
"""
