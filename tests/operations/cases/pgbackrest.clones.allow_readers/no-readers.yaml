host: pgbackrest
facts: {FilesAndUnits: {paths: none}}
noop: no other cluster may read the repository
