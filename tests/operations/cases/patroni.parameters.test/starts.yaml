facts:
  TemporaryInstance: {memory_mib: 600, huge_pages: 300}
noop: PostgreSQL starts with these parameters
