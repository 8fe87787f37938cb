from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "12_concurrent_index"),)
    operations = (migrations.AddIndex("Order", models.Index(fields=["a"], name="by_a")),)
