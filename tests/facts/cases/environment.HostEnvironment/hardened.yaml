# Ubuntu 24.04 after a hardening guide: AllowUsers, and a banner for every shell.
arg: {paths: [/data/pgdata], address: 10.0.0.11, port: 22, targets: [10.0.0.12], peer: 10.0.0.41, home: /var/lib/postgresql}
command: |-
  exec 2>/dev/null
  readlink -m /data/pgdata | sed 's/^/path /'
  for target in 10.0.0.12; do ip -4 -o route get "$target"; done   | sed -n 's/^\([0-9.]*\) .* src \([0-9.]*\).*/source \1 \2/p'
  if unshare --mount --propagation unchanged true 2>/dev/null && ! unshare --mount true 2>/dev/null
  then echo mounts; fi

  sshd -T -C user=postgres,host=10.0.0.41,addr=10.0.0.41,laddr=10.0.0.11,lport=22 | sed 's/^/sshd /'
  echo "groups $(id -Gn postgres 2>/dev/null || echo postgres)"
  getent shadow postgres | cut -d : -f 3,5,8 | sed 's/^/ageing /'
  user="nobody"; ! id postgres >/dev/null 2>&1 || user=postgres
  shell=$(getent passwd postgres | cut -d : -f 7)
  login() {
    cd / && runuser -u $user -- env -i HOME=/var/lib/postgresql PATH="$PATH" PS4='+ $BASH_SOURCE '     SSH_CLIENT='10.0.0.41 1 22' "${shell:-/bin/bash}" "$@" </dev/null
  }
  if text=$(login -c : | head -n 1) && [ -n "$text" ]; then
    echo "banner $(login -xc : 2>&1 | TEXT=$text awk '/^[+]+ / { file = $2 }
      $0 == ENVIRON["TEXT"] { print file; exit }')"
  fi
  echo end
output: |
  path /home/data/pgdata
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
  sources: {10.0.0.12: 10.0.0.11}
  can_mount: false
  sshd:
    port: ['22']
    allowusers: [deploy, 'admin@10.0.0.*']
    authorizedkeysfile: [.ssh/authorized_keys, .ssh/authorized_keys2]
  groups: [postgres, ssl-cert]
  ageing: '18262:30:'
  banner: /etc/bash.bashrc
