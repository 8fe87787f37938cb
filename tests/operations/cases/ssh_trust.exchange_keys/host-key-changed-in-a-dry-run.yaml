# A reinstalled host has no SSH key of postgres yet. The run is refused before it changes anything.
executing: false
host: pgbackrest
arguments: {peers: [node2]}
facts:
  FilesAndUnits: {paths: desired}
  SshKeys:
    public_key: ssh-ed25519 AAAArepo
    host_keys: []
    authorized_keys: []
    known_hosts: [10.0.0.12 ssh-ed25519 AAAAold0 pgha:node2]
peers:
  node2: {SshKeys: {public_key: "", host_keys: [ssh-ed25519 AAAAhost]}}
refuses:
- node2 (10.0.0.12) presents another SSH host key than the one pinned on pgbackrest
- add --data replaced_hosts=node2
