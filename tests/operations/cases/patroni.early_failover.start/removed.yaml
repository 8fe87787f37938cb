cluster: {cluster_durability: async}
facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-early-failover.service: {}}}
commands:
- rm -f /var/lib/pgha/metrics/pgha_gate.prom && systemctl disable --now pgha-early-failover.service && if test -e /var/lib/pgha-early-failover/fence; then systemctl enable --now pgha-early-failover.service; exit 1; fi && rm -rf /usr/local/lib/pgha-early-failover /var/lib/pgha-early-failover /run/pgha-early-failover /usr/local/bin/pgha-pre-promote /etc/systemd/system/pgha-early-failover.service
