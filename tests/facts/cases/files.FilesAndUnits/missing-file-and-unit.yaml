arg:
  paths:
  - /etc/haproxy/haproxy.cfg
  units:
  - haproxy.service
command: |-
  read='
  stat -L -c '"'"'path %f %U %G %Y %n'"'"' "$@" 2>/dev/null
  sha256sum "$@" 2>/dev/null
  '
  set --; user=''; theirs=''
  # Paths below directories of service users are read together. None of them contains a space.
  read_theirs() { [ -z "$theirs" ] || become "$user" sh -c "$read" sh $theirs; theirs=''; }
  for path in /etc/haproxy/haproxy.cfg; do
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
  read_units haproxy.service
  echo "now $(date +%s)"
  echo end
output: |
  units haproxy.service
  property MainPID=0
  property LoadState=not-found
  property ActiveState=inactive
  property UnitFileState=
  now 1700000000
  end
fact:
  paths: {}
  units:
    haproxy.service:
      load: not-found
      active: inactive
      enabled: ''
      started: 1700000000
