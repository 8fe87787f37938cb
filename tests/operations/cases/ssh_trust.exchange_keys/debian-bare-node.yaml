platform: debian
arguments: {peers: [pgbackrest]}
facts:
  FilesAndUnits: {paths: none}
  SshKeys: {public_key: ssh-ed25519 AAAAnode1, host_keys: [], authorized_keys: [], known_hosts: []}
peers:
  pgbackrest:
    SshKeys:
      public_key: ssh-ed25519 AAAArepo
      host_keys: [ssh-ed25519 AAAAhost, ecdsa-sha2-nistp256 AAAAhost2]
commands:
- command: write /usr/local/sbin/pgha-ssh-filter root:root 755
  stdin_has:
  - "repository) side=pg commands='backup check stanza-create stanza-upgrade stanza-delete' ;;"
  - "database) side=repo commands='archive-get archive-push check info repo-ls restore' ;;"
- command: write /etc/ssh/ssh_config.d/10-pgha.conf root:root 644 if ssh -G -F {} localhost >/dev/null
  stdin_has:
  - |
    Match localuser postgres host 10.0.0.41
        BatchMode yes
        ConnectTimeout 5
        PasswordAuthentication no
        StrictHostKeyChecking yes
        UpdateHostKeys no
        UserKnownHostsFile ~/.ssh/known_hosts
        GlobalKnownHostsFile /dev/null
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: |
    10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
    10.0.0.41 ecdsa-sha2-nistp256 AAAAhost2 pgha:pgbackrest
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: |
    restrict,command="/usr/local/sbin/pgha-ssh-filter repository",from="10.0.0.41" ssh-ed25519 AAAArepo pgha:pgbackrest
