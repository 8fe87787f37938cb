host: pgbackrest
facts:
  ArchivedSegment: null
peers:
  node1: {SwitchedWal: "000000030000000000000009"}
refuses:
- waiting for 000000030000000000000009 to arrive in the repository
