from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = (("shop", "1_create"),)
    operations = (migrations.AddField("Item", "note", models.TextField(null=True)),)
