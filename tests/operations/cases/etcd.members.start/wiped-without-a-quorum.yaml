# A first start would let it vote with an empty log under its old identity.
facts:
  FilesAndUnits:
    paths: none
    units: {etcd.service: stopped}
  EtcdMembers: null
peers:
  node2: {FilesAndUnits: {but: {/etc/systemd/system/etcd.service.d/pgha.conf: {mode: "644"}, /var/lib/etcd/pgha/member: {mode: '700'}}, paths: none}}
  node3: {FilesAndUnits: {but: {/etc/systemd/system/etcd.service.d/pgha.conf: {mode: "644"}, /var/lib/etcd/pgha/member: {mode: '700'}}, paths: none}}
refuses:
- node1 has no etcd data, and the existing cluster (node2, node3) has no quorum
- see "etcd has lost its quorum" in docs/etcd.md.
