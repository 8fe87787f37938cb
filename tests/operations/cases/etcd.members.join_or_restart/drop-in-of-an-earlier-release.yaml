# No plan has announced a restart, and with a member down it would lose the quorum.
facts:
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}, /etc/systemd/system/etcd.service.d/pgha.conf: changed}
    units: {etcd.service: running}
commands:
- write /etc/systemd/system/etcd.service.d/pgha.conf root:root 644 && systemctl daemon-reload
