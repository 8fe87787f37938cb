# The last member can start in a later run, before Patroni does.
active: [node1, node2]
options: {phases: etcd}
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/systemd/system/etcd.service.d/pgha.conf: absent, /var/lib/etcd/pgha: absent}
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {paths: none}}
  node3: {FilesAndUnits: {paths: none}}
commands:
- command: write /etc/default/etcd-start root:root 644
  stdin_has: ["node3=https://10.0.0.13:2380"]
- create /var/lib/etcd/pgha etcd:etcd 700
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
