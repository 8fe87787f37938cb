arguments: {candidate: null}
facts: {}
peers:
  haproxy: {FilesAndUnits: null}
noop: "not switching over: the pools on haproxy are not paused"
