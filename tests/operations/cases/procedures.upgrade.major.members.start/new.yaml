host: node2
arguments:
  role: replicas
facts:
  MajorProgress:
    plan: null
  FilesAndUnits:
    paths: none
commands:
- create /var/lib/pgha-upgrade root:root 700
- write /var/lib/pgha-upgrade/plan root:root 644
- write /var/lib/pgha-upgrade/settings root:root 600
- write /etc/pgha/upgrade.pgpass postgres:postgres 600
- write /usr/local/bin/pgha-pg-upgrade root:root 755
- write /var/lib/pgha-upgrade/agents/__init__.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/__init__.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/etcd.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/files.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/formats.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/keys.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/mounts.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/origin.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/patroni.py root:root 644
- write /var/lib/pgha-upgrade/agents/common/wal.py root:root 644
- write /var/lib/pgha-upgrade/agents/upgrade/__init__.py root:root 644
- write /var/lib/pgha-upgrade/agents/upgrade/__main__.py root:root 644
- write /var/lib/pgha-upgrade/agents/upgrade/member.py root:root 644
- write /var/lib/pgha-upgrade/agents/upgrade/primary.py root:root 644
- write /var/lib/pgha-upgrade/agents/upgrade/replica.py root:root 644
- >-
  write /usr/local/sbin/pgha-upgrade root:root 755 if "$(grep -om1 "/usr/bin/python[0-9.]*" /usr/bin/patroni)"
  -c 'import sys; sys.version_info >= (3, 10) or sys.exit("Patroni runs with a Python older than 3.10: upgrade the package patroni")'
- write /etc/systemd/system/pgha-upgrade.service root:root 644 && systemctl daemon-reload && systemctl enable pgha-upgrade.service && sync && systemctl start pgha-upgrade.service
