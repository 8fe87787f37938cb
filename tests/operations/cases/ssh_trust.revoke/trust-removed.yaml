facts:
  SshKeys:
    public_key: ssh-ed25519 AAAAuser
    host_keys: [ssh-ed25519 AAAAhost]
    authorized_keys: [ssh-ed25519 AAAAfriend a friend, 'restrict ssh-ed25519 AAAArepo pgha:pgbackrest']
    known_hosts: ['10.0.0.41 ssh-ed25519 AAAArepohost pgha:pgbackrest']
  FilesAndUnits: {paths: none, but: {/usr/local/sbin/pgha-ssh-filter: changed, /etc/ssh/ssh_config.d/10-pgha.conf: changed}}
commands:
- command: write /var/lib/postgresql/.ssh/authorized_keys postgres:postgres 600
  stdin: "ssh-ed25519 AAAAfriend a friend\n"
- command: write /var/lib/postgresql/.ssh/known_hosts postgres:postgres 600
  stdin: ""
- rm -f /etc/ssh/ssh_config.d/10-pgha.conf /usr/local/sbin/pgha-ssh-filter
