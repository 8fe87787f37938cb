from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "2_add"),)
    operations = (migrations.AlterField("Item", "price", models.BigIntegerField()),)
