arg: {paths: [/data/pgdata, /srv/x]}
command: export LC_ALL=C; for path in /data/pgdata/ /srv/x/; do as_owner sh -c 'for of in k i; do df -P$of "$0" "$0"pg_wal "$0"pg_tblspc/*; done 2>/dev/null' "$path"; done; echo end
output: |
  Filesystem 1024-blocks Used Available Capacity Mounted on
  /dev/sda1 1000 100 700 13% /data
  /dev/sdb1 1000 900 100 90% /wal disk
  Filesystem Inodes IUsed IFree IUse% Mounted on
  /dev/sda1 100 98 2 98% /data
  /dev/sdb1 0 0 0 - /wal disk
  Filesystem 1024-blocks Used Available Capacity Mounted on
  tmpfs 1000 0 0 0% /srv/x
  end
fact: {/data (inodes): 2, /data: 87, /wal disk: 10, /srv/x: 0}
