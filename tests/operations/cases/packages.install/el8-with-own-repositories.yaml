platform: el8
cluster: {packages_source: none}
arguments: {names: [nftables, haproxy]}
facts:
  InstalledPackages: {}
commands:
- 'dnf -y -q install nftables haproxy || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
