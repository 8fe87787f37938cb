arg: {paths: [], address: 10.0.0.31, port: 22, targets: [], peer: '', home: /var/lib/postgresql}
command: |-
  exec 2>/dev/null
  readlink -m  | sed 's/^/path /'
  for target in ; do ip -4 -o route get "$target"; done   | sed -n 's/^\([0-9.]*\) .* src \([0-9.]*\).*/source \1 \2/p'
  if unshare --mount --propagation unchanged true 2>/dev/null && ! unshare --mount true 2>/dev/null
  then echo mounts; fi
  echo end
output: |
  end
fact:
  paths: []
  sources: {}
  can_mount: true
  sshd: {}
  groups: []
  ageing: ''
  banner: ''
