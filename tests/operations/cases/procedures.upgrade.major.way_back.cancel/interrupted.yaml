facts:
  MajorProgress:
    state: upgrading
commands:
- /usr/local/sbin/pgha-upgrade cancel
