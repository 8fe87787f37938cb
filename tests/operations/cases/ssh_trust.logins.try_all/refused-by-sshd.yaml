arguments: {peers: [pgbackrest]}
untried: [pgbackrest]
facts:
  SshLogins: {10.0.0.41: {succeeded: false, output: Permission denied (publickey).}}
peers:
  pgbackrest:
    SshdMessages: [User postgres from 10.0.0.11 not allowed because not listed in AllowUsers]
refuses:
- postgres on node1 could not log in to pgbackrest over SSH
- 'Permission denied (publickey).; User postgres from 10.0.0.11 not allowed because not listed in AllowUsers'
- pgbackrest_transport
