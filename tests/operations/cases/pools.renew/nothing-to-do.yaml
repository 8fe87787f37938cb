noop: nothing has changed
