"""What the small test hosts override. group_data/all.py in the root lists every setting."""

from tests.testbed.hosts import gateway as _gateway
from tests.testbed.hosts import secrets_file as _secrets_file
from tests.testbed.hosts import selected as _selected
from tests.testbed.hosts import virtual_ip as _virtual_ip
from tests.testbed.system import EL_MIRROR as _EL_MIRROR
from tests.testbed.system import System as _System
from tests.testbed.system import record_of as _record_of
from tests.testbed.system import system_of as _system_of

_testbed, _ = _selected()
# pyinfra also runs this file for inventories/vagrant.py, which needs no testbed.
_system = _system_of(_testbed) if _record_of(_testbed).exists() else _System("", "pgdg", 18)

secrets_file = str(_secrets_file(_testbed))
postgresql_version = _system.postgresql_version
packages_source = _system.packages_source
if _system.mirror == _EL_MIRROR:
    packages_pgdg_yum_url, packages_epel_url = f"{_EL_MIRROR}/pgdg", f"{_EL_MIRROR}/epel"
else:
    packages_pgdg_apt_url = _system.pgdg_apt_url
cluster_client_networks = ["172.30.0.0/16"]
haproxy_virtual_ip = _virtual_ip(_testbed)
monitoring_page_networks = [_gateway(_testbed)]
postgresql_min_free_mib = 256
postgresql_parameters = {
    "max_connections": 100,
    "shared_buffers": "128MB",
    "max_wal_size": "512MB",
    "archive_timeout": "60s",
    "log_checkpoints": "on",
}
# Tests stop hosts. An hourly check that fails meanwhile would be reported until the next hour.
pgbackrest_check_schedule = "daily"
