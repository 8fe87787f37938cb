cluster:
  clone_source: {stanza: shop, address: 10.0.2.41, ssh_port: 2222, host_key: ssh-ed25519 AAAAhost}
facts: {FilesAndUnits: {paths: desired}}
noop: access to the clone source is configured
