arg: {path: /data/pgdata}
command: "{ awk '/^MemTotal/ { print $2 }' /proc/meminfo; awk '$1 ~ /^[0-9]+$/ { print $1 / 1024 }' /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes 2>/dev/null; } | sort -g | head -n 1; nproc; dir=/data/pgdata; while ! test -d $dir; do dir=$(dirname $dir); done; df -Pk $dir | awk 'NR == 2 { print $2 }'"
output: |
  4194304
  2
  104857600
fact: {memory_mib: 4096, cores: 2, disk_mib: 102400}
