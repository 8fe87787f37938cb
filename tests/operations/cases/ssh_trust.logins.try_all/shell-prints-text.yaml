host: pgbackrest
arguments: {peers: [node1, node2]}
untried: [node1]
facts:
  SshLogins:
    10.0.0.11: {succeeded: true, output: ''}
    10.0.0.12: {succeeded: true, output: Authorized use only}
refuses:
- 'node2 prints text when postgres logs in, which breaks backups: Authorized use only'
