from django.db import migrations


class Migration(migrations.Migration):
    dependencies = (("shop", "3_change"),)
    operations = (
        migrations.RunSQL("SELECT halfway()"),
        migrations.RemoveField("Item", "note"),
    )
