noop: this only prints the result
