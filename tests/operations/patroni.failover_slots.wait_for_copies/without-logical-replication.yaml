noop: waiting changes nothing
