import os

import load
from from_manual import engine
from sqlalchemy import column, event, insert, select, table

items = table("alchemy_items", column("id"), column("price"))
if os.environ.get("PREPARED"):  # by default, only from the sixth execution on
    event.listen(engine, "connect", lambda driver, _: setattr(driver, "prepare_threshold", 0))


def request():
    with engine.begin() as connection:
        key = connection.scalar(insert(items).values(price=7).returning(items.c.id))
        assert connection.scalar(select(items.c.price).where(items.c.id == key)) == 7


load.run(request)
