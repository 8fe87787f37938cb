host: pgbackrest
facts: {}
peers:
  node1: {SwitchedWal: null}
  node2: {SwitchedWal: null}
  node3: {SwitchedWal: ""}
noop: no primary answers
