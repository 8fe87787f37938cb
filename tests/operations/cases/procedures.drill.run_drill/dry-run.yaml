executing: false
arguments: {faults: []}
facts: {}
noop: drills do nothing while pyinfra prepares operations
