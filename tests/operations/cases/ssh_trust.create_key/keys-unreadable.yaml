# No peer would trust a second key, created beside one that could not be read.
facts:
  SshKeys: null
refuses:
- could not read the SSH keys of postgres on node1
