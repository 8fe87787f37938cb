platform: el8
facts:
  PatroniConfig: {but: {ttl: 45, pgha_applied.ttl: 45}}
commands:
- command: cd / && runuser -u postgres -- patronictl -c /etc/patroni/patroni.yml edit-config --quiet --force --apply -
  stdin: '{"ttl": 20, "pgha_applied": {"ttl": 20}}'
logs:
- 'dynamic configuration: ttl: 45 -> 20'
