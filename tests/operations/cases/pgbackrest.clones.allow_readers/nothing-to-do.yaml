cluster:
  clone_readers:
  - {name: copy, address: 10.0.1.11, key: ssh-ed25519 AAAAcopy}
host: pgbackrest
facts: {FilesAndUnits: {paths: desired}}
noop: other clusters may read the repository
