"""The configuration of PostgreSQL, Patroni and PgBouncer."""
