facts:
  AppliedConfiguration: {but: {ttl: 45}}
refuses:
- timed out after 600 s waiting for Patroni to apply the configuration
- Look at `patronictl list` and `journalctl -u patroni` there.
