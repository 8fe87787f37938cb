facts: {EtcdAuthEnabled: true}
noop: already enabled
