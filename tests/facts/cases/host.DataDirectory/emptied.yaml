arg:
  path: /data/pgdata
  patroni_config: /etc/patroni/config.yml
command: |-
  dir=/data/pgdata; as_owner sh -c 'if [ ! -d "$0" ]; then echo data=absent
  elif [ -e "$0/PG_VERSION" ]; then echo data=cluster
  elif files=$(ls -A "$0"); then
    if [ -n "$files" ]; then echo data=other
    elif [ "$(stat -c %U "$0")" = postgres ]; then echo data=empty
    else echo data=absent; fi
  fi
  echo version=$(cat "$0/PG_VERSION" 2>/dev/null)' $dir/; while ! as_owner test -d $dir; do dir=$(dirname $dir); done; echo free=$(df -Pk $dir | awk 'NR == 2 { print int($4 / 1024) }'); echo managed=$(grep -c '^ *data_dir:.*'/data/pgdata'"*$' /etc/patroni/config.yml 2>/dev/null); printf 'dynamic=%s\n' "$(as_owner cat /data/pgdata/patroni.dynamic.json 2>/dev/null)"
output: |
  data=empty
  version=
  free=15000
  managed=1
  dynamic=
fact:
  data: empty
  version: ''
  free_mib: 15000
  managed: true
  dynamic: {}
