arguments: {peers: [pgbackrest]}
active: [node1]
untried: [node1]
facts: {}
noop: the SSH keys have not changed
