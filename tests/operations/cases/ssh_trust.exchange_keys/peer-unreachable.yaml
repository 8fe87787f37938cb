# With --limit and a host that is down: its lines are left unchanged.
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired, but: {/var/lib/postgresql/.ssh/authorized_keys: absent, /var/lib/postgresql/.ssh/known_hosts: absent}}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: ['restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest']
    known_hosts: [10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest]
peers: {pgbackrest: unreachable}
commands:
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest
