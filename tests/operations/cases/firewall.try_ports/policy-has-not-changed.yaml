facts: {}
noop: the firewall has not changed
