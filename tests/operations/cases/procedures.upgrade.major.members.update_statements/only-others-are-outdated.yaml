facts:
  OutdatedExtensions: [citext 1.6 in postgres (to 1.8), pg_stat_statements 1.11 in app (to 1.12)]
noop: it is up to date
