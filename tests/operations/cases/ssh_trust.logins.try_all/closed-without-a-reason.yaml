arguments: {peers: [pgbackrest]}
untried: [node1]
facts:
  SshLogins: {10.0.0.41: {succeeded: false, output: ''}}
peers: {pgbackrest: {SshdMessages: []}}
refuses: ['which backups need: the connection was closed']
