facts:
  FilesAndUnits: {paths: desired, but: {/usr/local/sbin/pgha-etcdctl: changed}}
  EtcdUsers: {root: [root], root-d99ba5bf: [root], patroni-c3a3a3d4: []}
commands:
- read -r password; tries=0; until { /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user get patroni-c3a3a3d4 >/dev/null 2>&1 || printf "%s\n" "$password" | /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user add patroni-c3a3a3d4 --interactive=false; } && /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user grant-role patroni-c3a3a3d4 patroni ; do tries=$((tries + 1)); [ $tries -lt 15 ] && echo >&2 || exit 1; sleep 1; done
- command: write /usr/local/sbin/pgha-etcdctl root:root 700 if {} --command-timeout=5s --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user list >/dev/null 2>&1
  stdin_has: ['root-d99ba5bf, patroni-c3a3a3d4']
