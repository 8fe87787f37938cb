"""The programs that run on the hosts, with Python 3.10 or newer: on a member, Patroni's.

Each imports only the standard library, itself and `common`. operations/util/programs.py puts
them on a host.
"""
