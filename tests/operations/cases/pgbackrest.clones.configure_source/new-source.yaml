cluster:
  clone_source: {stanza: shop, address: 10.0.2.41, ssh_port: 2222, host_key: ssh-ed25519 AAAAhost}
facts: {FilesAndUnits: {paths: none}}
commands:
- command: write /etc/pgha/source_known_hosts root:root 644
  stdin: "[10.0.2.41]:2222 ssh-ed25519 AAAAhost\n"
- command: write /etc/ssh/ssh_config.d/11-pgha-source.conf root:root 644 if ssh -G -F {} localhost >/dev/null
  stdin: "# Managed by pgha: the next deploy overwrites manual changes.\n# For pgBackRest, which runs ssh as postgres: no prompts, and no host keys but those that a deploy\n# has pinned.\nMatch localuser postgres host 10.0.2.41\n    Port 2222\nMatch localuser postgres host 10.0.2.41\n    BatchMode yes\n    ConnectTimeout 5\n    PasswordAuthentication no\n    StrictHostKeyChecking yes\n    UpdateHostKeys no\n    UserKnownHostsFile /etc/pgha/source_known_hosts\n    GlobalKnownHostsFile /dev/null\n"
- command: write /etc/pgha/pgbackrest-source.conf root:root 644
  stdin: "# Managed by pgha: the next deploy overwrites manual changes.\n# The repository of another cluster, from which this one can be cloned.\n[global]\nrepo1-host=10.0.2.41\nrepo1-host-user=pgha-reader\nprocess-max=2\nlog-level-console=warn\nlog-level-file=detail\n"
