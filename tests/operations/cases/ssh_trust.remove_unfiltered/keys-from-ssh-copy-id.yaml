facts:
  SshKeys:
    authorized_keys:
    - ssh-ed25519 AAAArepo postgres@backup
    - no-pty ssh-rsa AAAAold
    - ssh-ed25519 AAAAadmin
    - restrict ssh-ed25519 AAAArepo pgha:pgbackrest
peers:
  pgbackrest: {SshKeys: {public_key: ssh-ed25519 AAAArepo, rsa_key: ssh-rsa AAAAold}}
commands:
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    ssh-ed25519 AAAAadmin
    restrict ssh-ed25519 AAAArepo pgha:pgbackrest
