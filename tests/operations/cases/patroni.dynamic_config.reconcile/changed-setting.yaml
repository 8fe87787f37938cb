# An administrator has changed ttl and added theirs. The settings have dropped jit.
facts:
  PatroniConfig:
    but:
      ttl: 45
      theirs: true
      postgresql.parameters.jit: "off"
      pgha_applied.postgresql.parameters.jit: "off"
commands:
- command: cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --apply -
  stdin: '{"ttl": 20, "postgresql": {"parameters": {"jit": null}}, "pgha_applied": {"postgresql": {"parameters": {"jit": null}}}}'
logs:
- 'dynamic configuration: postgresql.parameters.jit: ''off'' -> (not set)'
- 'dynamic configuration: ttl: 45 -> 20'
