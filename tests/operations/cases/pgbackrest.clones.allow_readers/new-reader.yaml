cluster:
  clone_readers:
  - {name: copy, address: 10.0.1.11, key: ssh-ed25519 AAAAcopy}
host: pgbackrest
facts: {FilesAndUnits: {paths: none}}
commands:
- 'getent passwd pgha-reader >/dev/null || useradd --system --gid postgres --no-create-home --home-dir /var/lib/pgha-reader --shell /bin/sh --password ''*'' pgha-reader'
- create /var/lib/pgha-reader root:postgres 750
- create /var/lib/pgha-reader/.ssh root:postgres 750
- create /var/lib/pgha-reader/requests pgha-reader:postgres 700
- command: write /etc/pgha/pgbackrest-reader.conf root:postgres 640
  stdin: "# Managed by pgha: the next deploy overwrites manual changes.\n# Read access to the repositories for hosts of other clusters. No database host is configured here.\n[global]\nrepo1-path=/data/pgbackrest\nrepo1-cipher-type=aes-256-cbc\nrepo1-cipher-pass=backupCipherPass8\nprocess-max=1\nlog-level-console=warn\nlog-level-file=off\n"
- write /usr/local/sbin/pgha-pgbackrest-reader root:root 755 if sh -n {}
- command: write /var/lib/pgha-reader/.ssh/authorized_keys root:postgres 640
  stdin: "restrict,command=\"/usr/local/sbin/pgha-pgbackrest-reader reader\",from=\"10.0.1.11\" ssh-ed25519 AAAAcopy copy\n"
