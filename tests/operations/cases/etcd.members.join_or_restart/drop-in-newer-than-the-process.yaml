# The run that wrote the drop-in has also reloaded systemd.
facts:
  EtcdMembers: [1a node1 10.0.0.11, 2b node2 10.0.0.12, 3c node3 10.0.0.13]
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/systemd/system/etcd.service.d/pgha.conf: {mtime: 3000}}
    units: {etcd.service: running}
  EtcdVotes: [node1, node2, node3]
noop: already running with this configuration
