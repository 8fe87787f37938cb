platform: el8
arguments: {missing: [patroni, pgbackrest]}
commands:
- "dnf -y -q --setopt=keepcache=1 --setopt=tsflags=test install patroni || { echo 'HINT: Can this host reach its package repositories? The setting packages_source selects them.' >&2; exit 1; }"
