from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "13_index"),)
    operations = (
        migrations.RemoveIndex("Order", "by_a"),
        migrations.AlterField("Order", "a", models.BigIntegerField(null=True)),
    )
