platform: el9
cluster: {packages_source: none}
arguments: {names: [postgresql18-contrib]}
facts:
  DnfEffects: {in turn: [{upgraded: [openssl-libs]}, {upgraded: [openssh-server, openssl-libs]}]}
commands:
- 'dnf -y -q install postgresql18-contrib openssh-server || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
- /usr/sbin/sshd -t
