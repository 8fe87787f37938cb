facts:
  TemporaryInstance: {memory_mib: 938634, huge_pages: 469317}
refuses:
- PostgreSQL needs 938634 MiB of shared memory, but node1 has 7200 MiB for it
- Lower shared_buffers
