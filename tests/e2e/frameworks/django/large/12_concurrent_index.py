from django.contrib.postgres.operations import AddIndexConcurrently, RemoveIndexConcurrently
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "11_harmless"),)
    atomic = False
    operations = (
        AddIndexConcurrently("Order", models.Index(fields=["a"], name="by_a")),
        RemoveIndexConcurrently("Order", "by_a"),
    )
