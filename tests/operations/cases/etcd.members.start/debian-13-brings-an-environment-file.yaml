# The file comes with the package: no cluster has ever formed here.
platform: debian
facts:
  FilesAndUnits:
    paths: none
    but: {/etc/default/etcd: changed}
    units: {etcd.service: masked}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none, but: {/etc/default/etcd: {mode: '644'}}}}
  node3: {FilesAndUnits: {paths: none, but: {/etc/default/etcd: {mode: '644'}}}}
commands:
- command: write /etc/default/etcd-start root:root 644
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
    EnvironmentFile=-/etc/default/etcd-start
- write /etc/default/etcd root:root 644
- systemctl unmask etcd.service && systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
