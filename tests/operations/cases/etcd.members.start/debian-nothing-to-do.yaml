platform: debian
facts:
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}}
    units: {etcd.service: running}
noop: already running
