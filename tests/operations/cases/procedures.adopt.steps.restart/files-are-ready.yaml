facts:
  FilesAndUnits: {paths: desired}
commands:
- /var/lib/pgha-adopt/run take-over
