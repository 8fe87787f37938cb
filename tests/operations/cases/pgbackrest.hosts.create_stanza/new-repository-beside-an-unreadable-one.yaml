# Without a stanza, the new repository accepts no WAL, and the primary keeps all of it.
cluster:
  pgbackrest_repositories:
  - {name: offsite, type: posix, path: /mnt/offsite, retention_days: 60, full_schedule: Sun 05:00}
  - {name: new, type: posix, path: /mnt/new, retention_days: 60, full_schedule: Sun 05:00}
host: pgbackrest
facts:
  PgbackrestInfo:
    stanza: false
    errors: {2: "[HostConnectError] timeout"}
    unreadable: "[HostConnectError] timeout"
    version: "18"
    backups: [{repository: 1, label: x, type: full, stopped: 1, size: 1}]
refuses: ["could not read repository offsite: [HostConnectError] timeout", "Until then, a new repository cannot be used."]
