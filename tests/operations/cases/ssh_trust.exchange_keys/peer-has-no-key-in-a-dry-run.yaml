executing: false
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired}
  SshKeys: {public_key: ssh-ed25519 AAAAnode1, host_keys: [], authorized_keys: [], known_hosts: []}
peers:
  pgbackrest: {SshKeys: {public_key: "", host_keys: [ssh-ed25519 AAAAhost]}}
noop: the SSH keys are exchanged
