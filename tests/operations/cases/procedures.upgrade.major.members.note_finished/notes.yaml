host: node3
facts:
  MajorProgress:
    state: kept
commands:
- systemctl disable pgha-upgrade.service && echo finished >/var/lib/pgha-upgrade/state && sync /var/lib/pgha-upgrade/state
