facts:
  SshKeys: {public_key: ssh-ed25519 AAAAnode1, host_keys: [], authorized_keys: [], known_hosts: []}
noop: postgres has an SSH key
