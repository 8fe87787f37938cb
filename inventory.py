"""Your hosts. Each list is a group, and a host can be in several groups.

pyinfra logs in to `ssh_hostname`. If hosts reach each other at other addresses, for example in a
private network, add these: {"ssh_hostname": "203.0.113.11", "address": "192.0.2.11", **_ssh}
"""

# For all hosts. You can add ssh_port, ssh_key and other options of pyinfra's SSH connector.
_ssh = {"ssh_user": "deploy"}

_nodes = [
    ("node1", {"ssh_hostname": "192.0.2.11", **_ssh}),
    ("node2", {"ssh_hostname": "192.0.2.12", **_ssh}),
    ("node3", {"ssh_hostname": "192.0.2.13", **_ssh}),
]

postgres = _nodes  # PostgreSQL and Patroni
etcd = _nodes  # an odd number of hosts, on the database hosts or on others
haproxy = [("haproxy", {"ssh_hostname": "192.0.2.31", **_ssh})]  # with PgBouncer
pgbackrest = [("pgbackrest", {"ssh_hostname": "192.0.2.41", **_ssh})]  # one repository host
# monitoring = pgbackrest  # Prometheus and its alerts, here on the repository host
