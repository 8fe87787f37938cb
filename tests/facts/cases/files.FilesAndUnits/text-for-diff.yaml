arg:
  paths:
  - /etc/patroni/config.yml
  units: []
  show: true
command: |-
  read='
  stat -L -c '"'"'path %f %U %G %Y %n'"'"' "$@" 2>/dev/null
  sha256sum "$@" 2>/dev/null

  for path; do
    if [ -f "$path" ]; then
      echo "show $path"; sed -E -e '"'"'/-----BEGIN [A-Z ]*KEY-----/,/^-----END [A-Z ]*KEY-----/s/.*/*MASKED*/;s/((password|passphrase|secret|cipher-pass|s3-key|azure-key)[\"'"'"'"'"'"'"'"'"']?[[:space:]]*[:=]).*/\1 *MASKED*/I'"'"' -e '"'"'s/^/| /'"'"' -e '"'"'$a\'"'"' "$path"
    fi
  done
  '
  set --; user=''; theirs=''
  # Paths below directories of service users are read together. None of them contains a space.
  read_theirs() { [ -z "$theirs" ] || become "$user" sh -c "$read" sh $theirs; theirs=''; }
  for path in /etc/patroni/config.yml; do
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
output: "path 8180 postgres postgres 1700000001 /etc/patroni/config.yml\ne3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855  /etc/patroni/config.yml\nshow /etc/patroni/config.yml\n| scope: pgha\n|       password: *MASKED*\n| \n|   | not a border\nnow 1700000009\nend\n"
fact:
  paths:
    /etc/patroni/config.yml:
      mode: '600'
      user: postgres
      group: postgres
      mtime: 1700000001
      sum: e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855
      lines:
      - 'scope: pgha'
      - '      password: *MASKED*'
      - ''
      - '  | not a border'
  units: {}
