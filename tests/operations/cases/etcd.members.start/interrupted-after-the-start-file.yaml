# Another member has started, but the cluster has not formed yet: this one joins the first start.
facts:
  FilesAndUnits:
    paths: none
    but: {/etc/default/etcd-start: {mode: "644"}}
    units: {etcd.service: masked}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {but: {/etc/systemd/system/etcd.service.d/pgha.conf: {mode: "644"}, /etc/default/etcd-start: {mode: '644'}, /var/lib/etcd/pgha/member: {mode: '700'}}, paths: none}}
  node3: {FilesAndUnits: {paths: none}}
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
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- write /etc/default/etcd root:root 644
- systemctl unmask etcd.service && systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
