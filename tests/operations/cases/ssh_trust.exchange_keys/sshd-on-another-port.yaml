# The inventory may have another port, which is forwarded to this one.
arguments: {peers: [pgbackrest]}
cluster: {data: {pgbackrest: {ssh_port: 2201}}}
facts:
  FilesAndUnits: {paths: desired, but: {/var/lib/postgresql/.ssh/known_hosts: changed, /etc/ssh/ssh_config.d/10-pgha.conf: changed}}
  SshKeys: {public_key: ssh-ed25519 AAAAnode1, host_keys: [], authorized_keys: [], known_hosts: []}
peers:
  pgbackrest:
    HostIdentity: {ssh_port: 2222, postgres_home: ""}
    SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [ssh-ed25519 AAAAhost]}
commands:
- command: write /etc/ssh/ssh_config.d/10-pgha.conf root:root 644 if ssh -G -F {} localhost >/dev/null
  stdin_has:
  - |
    Match localuser postgres host 10.0.0.41
        Port 2222
    Match localuser postgres host 10.0.0.41
        BatchMode yes
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    [10.0.0.41]:2222 ssh-ed25519 AAAAhost pgha:pgbackrest
