host: node2
facts: {}
noop: another etcd member does this
