cluster: {cluster_standby: ../lyon}
host: pgbackrest
facts:
  FilesAndUnits: {paths: none}
commands:
- command: write /etc/pgha/pgbackrest-site-server.conf postgres:postgres 600
  stdin_has: ["tls-server-auth=pgbackrest@lyon-node3=pgha\n"]
- command: write /etc/pgha/pgbackrest-site.d/members.conf root:root 644
  stdin_has: ["[pgha]\npg4-host=10.1.0.11\n"]
- write /usr/local/bin/pgha-site-pgbackrest root:root 755
- command: write /etc/systemd/system/pgha-site-backups.service root:root 644 && systemctl daemon-reload && systemctl enable pgha-site-backups.service && systemctl restart pgha-site-backups.service && sleep 1 && { systemctl -q is-active pgha-site-backups.service || { journalctl -q -o cat -n 5 -u pgha-site-backups.service >&2; exit 1; }; }
  stdin_has: [ProtectSystem=strict]
