facts:
  AppliedConfiguration: {reloaded: false}
refuses:
- timed out after 600 s waiting for Patroni to apply the configuration
- Look at `patronictl list` and `journalctl -u patroni` there.
