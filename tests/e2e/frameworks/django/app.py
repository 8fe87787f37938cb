import django
import load
from django.apps import apps
from django.db import close_old_connections, transaction

django.setup()
items = apps.get_model("shop.Item").objects


def request():
    with transaction.atomic():
        item = items.create(price=7)
    assert items.get(id=item.id).price == 7


load.run(request, close_old_connections)
