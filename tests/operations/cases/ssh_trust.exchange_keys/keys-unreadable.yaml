arguments: {peers: [pgbackrest]}
facts: {SshKeys: null}
refuses:
- could not read the SSH keys of postgres on node1
