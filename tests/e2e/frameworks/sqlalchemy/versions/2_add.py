import sqlalchemy as sa
from alembic import op

revision, down_revision = "v2", "v1"


def upgrade():
    op.add_column("alchemy_items", sa.Column("note", sa.Text))
