# An unreachable repository does not stop an urgent deploy; verify.py reports it.
cluster:
  pgbackrest_repositories:
  - {name: offsite, type: posix, path: /mnt/offsite, retention_days: 60, full_schedule: Sun 05:00}
host: pgbackrest
facts:
  PgbackrestInfo:
    stanza: true
    errors: {2: "[HostConnectError] timeout"}
    unreadable: "[HostConnectError] timeout"
    version: "18"
    backups: [{repository: 1, label: x, type: full, stopped: 1, size: 1}]
logs: ["WARNING: could not read repository offsite: [HostConnectError] timeout"]
noop: skipped, since a repository could not be read
