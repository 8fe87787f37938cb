host: pgbackrest
arguments: {peers: [node1, node2, node3]}
facts:
  FilesAndUnits: {paths: none}
  SshKeys: {public_key: ssh-ed25519 AAAArepo, host_keys: [], authorized_keys: [], known_hosts: []}
peers:
  node1: {SshKeys: {public_key: ssh-ed25519 A1, host_keys: [ssh-ed25519 H1]}}
  node2: {SshKeys: {public_key: ssh-ed25519 A2, host_keys: [ssh-ed25519 H2]}}
  node3: {SshKeys: {public_key: ssh-ed25519 A3, host_keys: [ssh-ed25519 H3]}}
commands:
- command: write /usr/local/sbin/pgha-ssh-filter root:root 755
  stdin_has:
  - "repository) side=pg commands='backup check stanza-create stanza-upgrade stanza-delete' ;;"
  - "database) side=repo commands='archive-get archive-push check info repo-ls restore' ;;"
- command: write /etc/ssh/ssh_config.d/10-pgha.conf root:root 644 if ssh -G -F {} localhost >/dev/null
  stdin_has:
  - |
    Match localuser postgres host 10.0.0.11,10.0.0.12,10.0.0.13
        BatchMode yes
        ConnectTimeout 5
        PasswordAuthentication no
        StrictHostKeyChecking yes
        UpdateHostKeys no
        UserKnownHostsFile ~/.ssh/known_hosts
        GlobalKnownHostsFile /dev/null
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    10.0.0.11 ssh-ed25519 H1 pgha:node1
    10.0.0.12 ssh-ed25519 H2 pgha:node2
    10.0.0.13 ssh-ed25519 H3 pgha:node3
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    restrict,command="/usr/local/sbin/pgha-ssh-filter database",from="10.0.0.11" ssh-ed25519 A1 pgha:node1
    restrict,command="/usr/local/sbin/pgha-ssh-filter database",from="10.0.0.12" ssh-ed25519 A2 pgha:node2
    restrict,command="/usr/local/sbin/pgha-ssh-filter database",from="10.0.0.13" ssh-ed25519 A3 pgha:node3
