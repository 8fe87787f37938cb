arguments: {title: Stop the replica, argument: stop}
commands:
- /var/lib/pgha-adopt/run stop
