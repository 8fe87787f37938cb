# The values are correct. Only pgha_applied is missing.
facts:
  PatroniConfig: {foreign: true}
commands:
- command: cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml edit-config --quiet --force --apply -
  stdin_has:
  - '{"pgha_applied": {"ttl": 20, "loop_wait": 3,'
