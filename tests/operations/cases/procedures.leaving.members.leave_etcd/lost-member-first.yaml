cluster:
  groups:
    node2: []
    node3: []
facts:
  EtcdMembers:
    in turn:
    - [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
    - [1a node1 10.0.0.11, 2b node2 10.0.0.12]
    - [1a node1 10.0.0.11]
  EtcdVotes: {'https://10.0.0.11:2379': true, 'https://10.0.0.12:2379': true}
commands:
- tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379 member remove 3c ; list=$( /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379 member list ) && ! echo "$list" | grep -qw 3c ; do tries=$((tries + 1)); [ $tries -lt 30 ] && echo >&2 || exit 1; sleep 1; done
- tries=0; until /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379 member remove 2b ; list=$( /usr/local/sbin/pgha-etcdctl --endpoints https://10.0.0.11:2379 member list ) && ! echo "$list" | grep -qw 2b ; do tries=$((tries + 1)); [ $tries -lt 30 ] && echo >&2 || exit 1; sleep 1; done
