noop: nothing to revoke
