from alembic import op

revision, down_revision = "v4", "v3"


def upgrade():
    op.execute("SELECT halfway()")
    op.drop_column("alchemy_items", "note")
