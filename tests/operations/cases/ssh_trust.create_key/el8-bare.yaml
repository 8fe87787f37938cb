platform: el8
facts:
  SshKeys:
    in turn:
      - {public_key: "", host_keys: [], authorized_keys: [], known_hosts: []}
      - {public_key: ssh-ed25519 AAAAnode1, host_keys: [], authorized_keys: [], known_hosts: []}
commands:
- getent passwd postgres >/dev/null || useradd --system --user-group --create-home --shell /bin/bash --home-dir /var/lib/pgsql postgres
- create /var/lib/pgsql/.ssh postgres:postgres 700
- runuser -u postgres -- sh -c 'cd && ssh-keygen -q -t ed25519 -N "" -f .ssh/id_ed25519 || ssh-keygen -q -t ecdsa -b 384 -N "" -f .ssh/id_ecdsa' </dev/null
