# It has no etcdctl yet, so the running members have to answer.
executing: false
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {but: {/etc/systemd/system/etcd.service.d/pgha.conf: {mode: "644"}, /var/lib/etcd/pgha/member: {mode: '700'}}, paths: none}, EtcdMembers: [2b node2 10.0.0.12, 3c node3 10.0.0.13]}
  node3: {FilesAndUnits: {but: {/etc/systemd/system/etcd.service.d/pgha.conf: {mode: "644"}, /var/lib/etcd/pgha/member: {mode: '700'}}, paths: none}}
noop: joins the running cluster in the next step
