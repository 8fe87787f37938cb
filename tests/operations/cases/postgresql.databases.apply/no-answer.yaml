facts:
  ServerObjects: null
  LoginError: ''
refuses:
- 'node1: PostgreSQL does not answer'
- Look at `journalctl -u patroni` there.
