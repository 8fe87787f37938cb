# It has a start file and no data, and waits for the other members. Restarting it would not help.
facts:
  FilesAndUnits:
    paths: desired
    but: {/etc/default/etcd-start: {mode: "644"}}
    units: {etcd.service: starting}
noop: already running
