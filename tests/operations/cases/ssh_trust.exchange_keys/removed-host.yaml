arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired, but: {/var/lib/postgresql/.ssh/authorized_keys: changed, /var/lib/postgresql/.ssh/known_hosts: changed}}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys:
      - ssh-rsa AAAAadmin admin@office
      - restrict ssh-ed25519 AAAAold pgha:node9
      - restrict ssh-ed25519 AAAArepo pgha:pgbackrest
    known_hosts:
      - github.com ssh-ed25519 AAAAhub
      - 10.0.0.19 ssh-ed25519 AAAAold pgha:node9
      - 10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-ed25519 AAAAhost]}}
commands:
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    github.com ssh-ed25519 AAAAhub
    10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    ssh-rsa AAAAadmin admin@office
    restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest
