arg:
  paths:
  - /etc/haproxy
  - /etc/haproxy/haproxy.cfg
  units:
  - keepalived.service
  - haproxy.service
command: |-
  read='
  stat -L -c '"'"'path %f %U %G %Y %n'"'"' "$@" 2>/dev/null
  sha256sum "$@" 2>/dev/null
  '
  set --; user=''; theirs=''
  # Paths below directories of service users are read together. None of them contains a space.
  read_theirs() { [ -z "$theirs" ] || become "$user" sh -c "$read" sh $theirs; theirs=''; }
  for path in /etc/haproxy /etc/haproxy/haproxy.cfg; do
    owner_of "$path"
    if [ "$owner" = root ]; then set -- "$@" "$path"; continue; fi
    [ "$owner" = "$user" ] || read_theirs
    user=$owner theirs="$theirs $path"
  done
  read_theirs
  if [ $# -gt 0 ]; then sh -c "$read" sh "$@"; fi
  read_units() {
    if [ $# = 0 ]; then return; fi
    echo "units $*"
    # Prints the properties of one unit after the other, with an empty line between them.
    properties=$(systemctl show -p LoadState -p ActiveState -p UnitFileState -p MainPID "$@")
    echo "$properties" | sed 's/^/property /'
    pids=$(echo "$properties" | sed -n 's/^MainPID=\([1-9]\)/\1/p' | paste -s -d , -)
    if [ -n "$pids" ]; then ps -o pid=,ppid=,etimes= -p "$pids" --ppid "$pids"; fi
  }
  read_units keepalived.service haproxy.service
  echo "now $(date +%s)"
  echo end
output: |
  path 41ed root root 1700000000 /etc/haproxy
  path 81a4 root root 1700000001 /etc/haproxy/haproxy.cfg
  e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  /etc/haproxy/haproxy.cfg
  units keepalived.service haproxy.service
  property MainPID=0
  property LoadState=loaded
  property ActiveState=inactive
  property UnitFileState=disabled
  property 
  property MainPID=812
  property LoadState=loaded
  property ActiveState=active
  property UnitFileState=enabled
      812       1      95
      815     812      30
  now 1700000130
  end
fact:
  paths:
    /etc/haproxy:
      mode: '755'
      user: root
      group: root
      mtime: 1700000000
      sum: directory
      lines: []
    /etc/haproxy/haproxy.cfg:
      mode: '644'
      user: root
      group: root
      mtime: 1700000001
      sum: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
      lines: []
  units:
    keepalived.service:
      load: loaded
      active: inactive
      enabled: disabled
      started: 1700000130
    haproxy.service:
      load: loaded
      active: active
      enabled: enabled
      started: 1700000100
