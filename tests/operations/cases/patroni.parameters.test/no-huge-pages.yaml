cluster:
  postgresql_parameters: {huge_pages: "on"}
facts:
  TemporaryInstance: {memory_mib: 600, huge_pages: 300}
refuses:
- PostgreSQL needs 300 huge pages, but node1 has 0
- Set vm.nr_hugepages to 300 or more there
