arguments: {candidate: null}
facts: {}
peers:
  haproxy: {FilesAndUnits: {units: {pgha-pause-pools.service: failed}}}
noop: "not switching over: the pools on haproxy are not paused"
