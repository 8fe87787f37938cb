# The old password may be the only one that etcd accepts.
arguments: {may_wait: true}
facts:
  EtcdUsers: null
  FilesAndUnits: {paths: desired, but: {/usr/local/sbin/pgha-etcdctl: changed}}
noop: etcd does not answer yet, so the old password stays
