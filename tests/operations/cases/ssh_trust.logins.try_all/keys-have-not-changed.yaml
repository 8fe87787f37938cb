arguments: {peers: [pgbackrest]}
facts: {}
noop: the SSH keys have not changed
