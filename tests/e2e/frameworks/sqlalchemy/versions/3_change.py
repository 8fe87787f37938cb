import sqlalchemy as sa
from alembic import op

revision, down_revision = "v3", "v2"


def upgrade():
    op.alter_column("alchemy_items", "price", type_=sa.BigInteger)
