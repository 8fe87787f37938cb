# The file comes with the package: no cluster has ever formed here.
platform: el8
facts:
  FilesAndUnits:
    paths: none
    but: {/etc/etcd/etcd.conf: changed}
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none, but: {/etc/etcd/etcd.conf: {mode: '644'}}}}
  node3: {FilesAndUnits: {paths: none, but: {/etc/etcd/etcd.conf: {mode: '644'}}}}
commands:
- command: write /etc/etcd/etcd.conf-start root:root 644
  stdin_has:
  - |
    ETCD_INITIAL_CLUSTER_STATE="new"
  - |
    ETCD_INITIAL_CLUSTER="node1=https://10.0.0.11:2380,node2=https://10.0.0.12:2380,node3=https://10.0.0.13:2380"
  - |
    ETCD_INITIAL_ADVERTISE_PEER_URLS="https://10.0.0.11:2380"
  - |
    ETCD_INITIAL_CLUSTER_TOKEN="pgha"
- create /var/lib/etcd/pgha etcd:etcd 700
- command: write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
  stdin_has:
  - |
    EnvironmentFile=-/etc/etcd/etcd.conf-start
- write /etc/etcd/etcd.conf root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
