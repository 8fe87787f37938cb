host: node3
commands:
- echo failed >/var/lib/pgha-upgrade/state && rm -f /var/lib/pgha-upgrade/undo && sync -f /var/lib/pgha-upgrade
