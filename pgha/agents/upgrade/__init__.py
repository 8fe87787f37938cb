"""What each member does in a major upgrade. It runs as a unit, also after a reboot, without help.

One transaction in etcd decides the upgrade (`primary.commit`). It replaces the system identifier,
and Patroni runs no member whose data has another one. Before it, the new data has accepted no
write, and Patroni is paused, so no replica takes over. After it, no member with old data can run.

An upgrade keeps its own copy of this package, so that no deploy changes it while it runs.
"""
