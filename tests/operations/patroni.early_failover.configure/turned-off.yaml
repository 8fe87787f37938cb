cluster: {cluster_early_failover: false}
facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-early-failover.service: {}}}
commands:
- systemctl disable --now pgha-early-failover.service && if test -e /var/lib/pgha-early-failover/fence; then systemctl enable --now pgha-early-failover.service; exit 1; else rm -rf /usr/local/lib/pgha-early-failover /var/lib/pgha-early-failover /etc/systemd/system/pgha-early-failover.service; fi
