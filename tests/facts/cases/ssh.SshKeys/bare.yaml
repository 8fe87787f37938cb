arg:
  home: /var/lib/pgsql
command: |-
  as_owner sh -c 'cd "$0" 2>/dev/null || cd /; for file in id_ed25519.pub id_ecdsa.pub id_rsa.pub authorized_keys known_hosts /etc/ssh/ssh_host_ed25519_key.pub /etc/ssh/ssh_host_ecdsa_key.pub /etc/ssh/ssh_host_rsa_key.pub; do if [ -f "$file" ]; then sed -e "s|^|$file |" -e "\$a\\" "$file"; fi; done; echo end' /var/lib/pgsql/.ssh/
output: |
  /etc/ssh/ssh_host_ed25519_key.pub ssh-ed25519 AAAAhost1
  end
fact:
  public_key: ''
  host_keys:
  - ssh-ed25519 AAAAhost1
  authorized_keys: []
  known_hosts: []
