from django.db import migrations, models


class Migration(migrations.Migration):
    operations = (
        migrations.SeparateDatabaseAndState(
            [],
            [
                migrations.CreateModel(
                    "Order",
                    [
                        ("id", models.IntegerField(primary_key=True)),
                        ("a", models.IntegerField(null=True)),
                    ],
                    {"db_table": "orders"},
                )
            ],
        ),
        migrations.AddField("Order", "a1", models.TextField(null=True)),
    )
