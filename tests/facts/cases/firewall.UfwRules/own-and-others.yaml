command: ufw show added
output: |
  Added user rules (see 'ufw status' for running firewall):
  ufw allow from 10.0.0.12 proto vrrp comment 'pgha'
  ufw limit 22/tcp
fact: {allow from 10.0.0.12 proto vrrp: pgha, limit 22/tcp: ''}
