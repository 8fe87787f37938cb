executing: false
noop: PostgreSQL starts with these parameters
