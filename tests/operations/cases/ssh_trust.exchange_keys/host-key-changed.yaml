# Reinstalled, or another machine: the pinned key is never replaced silently.
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: ['restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest']
    known_hosts: [10.0.0.41 ssh-ed25519 AAAAold0 pgha:pgbackrest]
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-ed25519 AAAAhost]}}
refuses:
- pgbackrest (10.0.0.41) presents another SSH host key than the one pinned on node1
- Its key is now SHA256:XAwH17A4FXuVs9kgDWSFmewiTINvvxeQnP1wM36vjhs.
- add --data replaced_hosts=pgbackrest
