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
- write /var/lib/pgha-upgrade/login root:root 600
- write /etc/pgha/upgrade.pgpass postgres:postgres 600
- write /usr/local/bin/pgha-pg-upgrade root:root 755
- write /usr/local/sbin/pgha-upgrade root:root 755
- write /etc/systemd/system/pgha-upgrade.service root:root 644 && systemctl daemon-reload && systemctl enable pgha-upgrade.service && sync && systemctl start pgha-upgrade.service
