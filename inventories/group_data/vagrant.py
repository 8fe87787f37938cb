"""What the small test hosts override. group_data/all.py in the root lists every setting."""

import json as _json

from pgha import PROJECT as _PROJECT

secrets_file = "../.vagrant/secrets.yml"
packages_source = "pgdg"
cluster_client_networks = ["192.168.56.0/24"]
postgresql_min_free_mib = 256
postgresql_parameters = {
    "max_connections": 100,
    "shared_buffers": "128MB",
    "max_wal_size": "512MB",
    "archive_timeout": "60s",
    "log_checkpoints": "on",
}

# The containers of `make test-vagrant BOX=docker` may have another source of packages.
if (_containers := _PROJECT / ".vagrant" / "containers.json").exists():
    globals().update(_json.loads(_containers.read_text())["settings"])
