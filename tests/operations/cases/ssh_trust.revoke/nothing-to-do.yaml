facts:
  SshKeys:
    public_key: ssh-ed25519 AAAAuser
    host_keys: [ssh-ed25519 AAAAhost]
    authorized_keys: [ssh-ed25519 AAAAfriend a friend]
    known_hosts: []
  FilesAndUnits: {paths: none}
noop: there is no SSH trust to revoke
