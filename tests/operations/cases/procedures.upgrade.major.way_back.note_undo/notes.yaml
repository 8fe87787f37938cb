host: node3
commands:
- touch /var/lib/pgha-upgrade/undo && sync /var/lib/pgha-upgrade
