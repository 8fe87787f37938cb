facts:
  FilesAndUnits:
    paths: desired
    but: {/var/lib/etcd/pgha/member: {mode: "700"}}
    units: {etcd.service: failed}
commands:
- systemctl daemon-reload && systemctl enable etcd.service && systemctl restart --no-block etcd.service
