command: for pid in $(pgrep -u postgres); do [ "$(cat /proc/$pid/comm)" = patroni ] || cat /proc/$pid/io; done 2>/dev/null | awk '/^[rw]char/ { bytes += $2 } END { printf "%.0f\n", bytes }'
output: '81604378624

  '
fact: 81604378624
