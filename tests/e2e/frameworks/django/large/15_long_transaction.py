import time

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "14_rewrite"),)
    operations = (
        migrations.AddField("Order", "a2", models.TextField(null=True)),
        migrations.RunPython(lambda *_: time.sleep(5)),
    )
