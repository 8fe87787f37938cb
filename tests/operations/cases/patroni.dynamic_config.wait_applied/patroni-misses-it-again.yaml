facts:
  AppliedConfiguration: {waiting: [max_connections]}
commands:
- cd / && runuser -u postgres -- patronictl -c /etc/patroni/config.yml reload --force pgha node1
refuses:
- timed out after 60 s waiting for Patroni to report a pending restart
- Look at `patronictl list` and `journalctl -u patroni` there.
