from alembic import op

revision, down_revision = "v1", None


def upgrade():
    op.execute("LOCK customers; SELECT pg_sleep(2)")
