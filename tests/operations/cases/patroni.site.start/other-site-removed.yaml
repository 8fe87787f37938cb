facts:
  FilesAndUnits: {paths: none, but: {/etc/systemd/system/pgha-site.service: {}}}
commands:
- systemctl disable --now pgha-site.service && rm -f /var/lib/pgha/metrics/pgha_site.prom && rm -rf /usr/local/bin/pgha-site /usr/local/lib/pgha/site_guard-* /usr/local/lib/pgha-site /var/lib/pgha-site /etc/pgha/site.json /etc/systemd/system/pgha-site.service
