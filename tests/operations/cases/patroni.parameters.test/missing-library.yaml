cluster:
  postgresql_parameters: {shared_preload_libraries: timescaledb}
facts:
  TemporaryInstance: {error: 'could not access file "timescaledb": No such file or directory'}
refuses:
- 'PostgreSQL on node1 does not start with the new parameters: could not access file "timescaledb"'
- Correct postgresql_parameters.
