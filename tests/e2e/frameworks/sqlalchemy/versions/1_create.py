import sqlalchemy as sa
from alembic import op

revision, down_revision = "v1", None


def upgrade():
    op.create_table(
        "alchemy_items",
        sa.Column("id", sa.Integer, primary_key=True),
        sa.Column("price", sa.Integer),
    )
