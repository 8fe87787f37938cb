arg:
  paths:
  - /etc/a b
  units: []
command: |-
  read='
  stat -L -c '"'"'path %f %U %G %Y %n'"'"' "$@" 2>/dev/null
  sha256sum "$@" 2>/dev/null
  '
  set --; user=''; theirs=''
  # Paths below directories of service users are read together. None of them contains a space.
  read_theirs() { [ -z "$theirs" ] || become "$user" sh -c "$read" sh $theirs; theirs=''; }
  for path in '/etc/a b'; do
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
  read_units 
  echo "now $(date +%s)"
  echo end
output: |
  path 81a4 root root 1700000001 /etc/a b
  e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  /etc/a b
  now 1700000009
  end
fact:
  paths:
    /etc/a b:
      mode: '644'
      user: root
      group: root
      mtime: 1700000001
      sum: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
      lines: []
  units: {}
