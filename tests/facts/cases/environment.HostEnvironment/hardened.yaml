# Ubuntu 24.04 after a hardening guide: ufw, AllowUsers, and a banner for every shell.
arg: {paths: [/data/pgdata], address: 10.0.0.11, port: 22, targets: [10.0.0.12], peer: 10.0.0.41, home: /var/lib/postgresql}
command: "exec 2>/dev/null\nreadlink -m /data/pgdata | sed 's/^/path /'\n! grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf || echo firewall ufw\nsystemctl list-units --plain --no-legend --state=active nftables.service iptables.service netfilter-persistent.service shorewall.service ferm.service   | sed -n 's/^\\([^ ]*\\)[.]service .*/firewall \\1/p'\nfor target in 10.0.0.12; do ip -4 -o route get \"$target\"; done   | sed -n 's/^\\([0-9.]*\\) .* src \\([0-9.]*\\).*/source \\1 \\2/p'\nif unshare --mount --propagation unchanged true 2>/dev/null && ! unshare --mount true 2>/dev/null\nthen echo mounts; fi\n\nsshd -T -C user=postgres,host=10.0.0.41,addr=10.0.0.41,laddr=10.0.0.11,lport=22 | sed 's/^/sshd /'\necho \"groups $(id -Gn postgres 2>/dev/null || echo postgres)\"\ngetent shadow postgres | cut -d : -f 3,5,8 | sed 's/^/ageing /'\nuser=\"nobody\"; ! id postgres >/dev/null 2>&1 || user=postgres\nshell=$(getent passwd postgres | cut -d : -f 7)\nlogin() {\n  cd / && runuser -u $user -- env -i HOME=/var/lib/postgresql PATH=\"$PATH\" PS4='+ $BASH_SOURCE '     SSH_CLIENT='10.0.0.41 1 22' \"${shell:-/bin/bash}\" \"$@\" </dev/null\n}\nif text=$(login -c : | head -n 1) && [ -n \"$text\" ]; then\n  echo \"banner $(login -xc : 2>&1 | TEXT=$text awk '/^[+]+ / { file = $2 }\n    $0 == ENVIRON[\"TEXT\"] { print file; exit }')\"\nfi\necho end"
output: |
  path /home/data/pgdata
  firewall ufw
  firewall netfilter-persistent
  source 10.0.0.12 10.0.0.11
  mounts
  sshd Port 22
  sshd AllowUsers deploy
  sshd AllowUsers admin@10.0.0.*
  sshd authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2
  groups postgres ssl-cert
  ageing 18262:30:
  banner /etc/bash.bashrc
  end
fact:
  paths: [/home/data/pgdata]
  firewalls: [ufw, netfilter-persistent]
  sources: {10.0.0.12: 10.0.0.11}
  can_mount: false
  sshd:
    port: ['22']
    allowusers: [deploy, 'admin@10.0.0.*']
    authorizedkeysfile: [.ssh/authorized_keys, .ssh/authorized_keys2]
  groups: [postgres, ssl-cert]
  ageing: '18262:30:'
  banner: /etc/bash.bashrc
