arg:
  home: /var/lib/postgresql
command: |-
  as_owner sh -c 'cd "$0" 2>/dev/null || cd /; for file in id_ed25519.pub id_ecdsa.pub id_rsa.pub authorized_keys known_hosts /etc/ssh/ssh_host_ed25519_key.pub /etc/ssh/ssh_host_ecdsa_key.pub /etc/ssh/ssh_host_rsa_key.pub; do if [ -f "$file" ]; then sed -e "s|^|$file |" -e "\$a\\" "$file"; fi; done; echo end' /var/lib/postgresql/.ssh/
output: |
  id_ed25519.pub ssh-ed25519 AAAAnode1 postgres@node1
  authorized_keys ssh-rsa AAAAadmin admin@office
  authorized_keys restrict ssh-ed25519 AAAArepo pgha:pgbackrest
  known_hosts 10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
  /etc/ssh/ssh_host_ed25519_key.pub ssh-ed25519 AAAAhost1 root@node1
  /etc/ssh/ssh_host_ecdsa_key.pub ecdsa-sha2-nistp256 AAAAhost2 root@node1
  end
fact:
  public_key: ssh-ed25519 AAAAnode1
  host_keys:
  - ssh-ed25519 AAAAhost1
  - ecdsa-sha2-nistp256 AAAAhost2
  authorized_keys:
  - ssh-rsa AAAAadmin admin@office
  - restrict ssh-ed25519 AAAArepo pgha:pgbackrest
  known_hosts:
  - 10.0.0.41 ssh-ed25519 AAAAhost pgha:pgbackrest
