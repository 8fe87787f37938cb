host: pgbackrest
facts:
  ArchivedSegment: {in turn: [null, 18-1/x.zst]}
peers:
  node1: {SwitchedWal: ""}
  node2: {SwitchedWal: "000000030000000000000009"}
noop: all WAL is archived
