from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "15_long_transaction"),)
    operations = (migrations.AlterField("Order", "a", models.BigIntegerField()),)
