facts:
  PatroniStatus: null
refuses:
- waiting for replication with the new password
