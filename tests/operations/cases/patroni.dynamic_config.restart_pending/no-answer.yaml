facts:
  PatroniStatus: null
refuses:
- 'node1: could not read the status of the members from Patroni'
- Look at `patronictl list` and `journalctl -u patroni` there.
