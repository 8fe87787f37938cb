arg:
  data_dir: /data/pgdata
  bin_dir: /usr/lib/postgresql/18/bin
command: |-
  export LC_ALL=C; data=/data/pgdata
  echo "plan $(as_owner cat $data.restore/plan 2>/dev/null)"
  echo "mark $(as_owner cat $data.restore/mark 2>/dev/null)"
  echo "patroni $(systemctl is-active patroni 2>/dev/null)"
  echo "free $(df -Pk $(dirname $data) | awk 'NR == 2 { print int($4 / 1024) }')"
  if as_owner mountpoint -q $data || as_owner test -L $data; then echo immovable mount
  elif [ -n "$(as_owner ls -A $data/pg_tblspc/ 2>/dev/null)" ]; then echo immovable tablespace; fi
  for dir in $data $data.restored $(as_owner sh -c 'ls -d "$0"*' $data.before- 2>/dev/null); do
    as_owner test -d $dir || continue
    echo "dir $dir"; as_owner /usr/lib/postgresql/18/bin/pg_controldata $dir/ 2>/dev/null | grep -E "^(Database system identifier|Database cluster state|Latest checkpoint's TimeLineID):"
  done
  echo end
output: "plan \nmark \npatroni active\nfree 9000\ndir /data/pgdata\nDatabase cluster state:               in production\nLatest checkpoint location:           0/9000028\nLatest checkpoint's TimeLineID:       3\nend\n"
fact:
  plan: {}
  mark: ''
  patroni: active
  directories:
    /data/pgdata:
      system: ''
      state: in production
      timeline: 3
  free_mib: 9000
  immovable: ''
