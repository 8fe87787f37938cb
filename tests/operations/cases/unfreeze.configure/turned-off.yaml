cluster: {cluster_replace_hanging: false}
facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-unfreeze.service: {}}}
commands:
- systemctl disable --now pgha-unfreeze.service && rm -f /usr/local/sbin/pgha-unfreeze /etc/systemd/system/pgha-unfreeze.service
