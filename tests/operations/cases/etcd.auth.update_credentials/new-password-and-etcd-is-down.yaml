facts:
  EtcdUsers: null
  FilesAndUnits: {paths: desired, but: {/usr/local/sbin/pgha-etcdctl: changed}}
refuses:
- etcd does not answer node1, or rejects its password
