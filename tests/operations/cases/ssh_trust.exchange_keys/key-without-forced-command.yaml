# The forced command has to be in place before the key that it restricts.
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits:
    paths: desired
    but:
      /usr/local/sbin/pgha-ssh-filter: absent
      /var/lib/postgresql/.ssh/authorized_keys: changed
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: [restrict ssh-ed25519 AAAArepo pgha:pgbackrest]
    known_hosts: [10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest]
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-ed25519 AAAAhost]}}
commands:
- write /usr/local/sbin/pgha-ssh-filter root:root 755
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest
