# Without any of the pinned keys it cannot be identified as the same host.
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: ['restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest']
    known_hosts: [10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest]
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-rsa AAAAhost]}}
refuses:
- pgbackrest (10.0.0.41) presents another SSH host key
