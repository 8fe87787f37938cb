# A reinstalled host: its old host key is no longer trusted.
arguments: {peers: [pgbackrest], replaced: [node2, pgbackrest]}
facts:
  FilesAndUnits: {paths: desired, but: {/var/lib/postgresql/.ssh/known_hosts: changed}}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: ['restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest']
    known_hosts: [10.0.0.41 ssh-ed25519 AAAAold0 pgha:pgbackrest]
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-ed25519 AAAAhost]}}
commands:
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
