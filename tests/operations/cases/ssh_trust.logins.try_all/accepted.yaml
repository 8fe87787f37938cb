arguments: {peers: [pgbackrest]}
untried: [node1]
facts:
  SshLogins: {10.0.0.41: {succeeded: true, output: ''}}
