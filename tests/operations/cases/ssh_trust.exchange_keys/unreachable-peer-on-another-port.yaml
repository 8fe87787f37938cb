# With --limit and a host that is down: its port is known from its pinned key.
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: desired, but: {/etc/ssh/ssh_config.d/10-pgha.conf: changed}}
  SshKeys:
    public_key: ssh-ed25519 AAAAnode1
    host_keys: []
    authorized_keys: []
    known_hosts: ['[10.0.0.41]:2222 ssh-ed25519 AAAAhost pgha:pgbackrest']
peers: {pgbackrest: unreachable}
commands:
- command: write /etc/ssh/ssh_config.d/10-pgha.conf root:root 644 if ssh -G -F {} localhost >/dev/null
  stdin_has:
  - |
    Match localuser postgres host 10.0.0.41
        Port 2222
