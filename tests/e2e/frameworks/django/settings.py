import os

from from_manual import DATABASES

INSTALLED_APPS = ["shop"]
MIGRATION_MODULES = {"shop": os.environ.get("MIGRATIONS", "shop.migrations")}
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
if os.environ.get("PREPARED"):
    DATABASES["default"]["DISABLE_SERVER_SIDE_CURSORS"] = False
    DATABASES["default"]["OPTIONS"] |= {"server_side_binding": True, "prepare_threshold": 0}
