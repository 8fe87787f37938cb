arguments: {peers: [pgbackrest]}
untried: [node1]
facts: {SshLogins: null}
peers: {pgbackrest: {SshdMessages: null}}
refuses: ['postgres on node1 could not log in to pgbackrest over SSH, which backups need: no answer']
