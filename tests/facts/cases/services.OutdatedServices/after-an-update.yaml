# The first process belongs to no service, but to a login.
command: |-
  main() { systemctl show -p MainPID --value "$1"; }
  newer() { age=$(ps -o etimes= -p "$1") && shift && find "$@" -newerct "$age sec ago"; }
  cd /proc && {
  for maps in $(grep -ls ' /usr/.* (deleted)$' [0-9]*/maps); do
    unit=$(sed -n 's|.*/\([^/]*\)[.]service.*|\1|p' ${maps%maps}cgroup | head -n 1)
    [ "$unit" != haproxy ] || [ "${maps%/maps}" = "$(main haproxy)" ] || continue
    echo "$unit $(sed -n 's|.* \(/usr/.*\) (deleted)$|\1|p' $maps | head -n 1)"
  done
  newer "$(main patroni)" /usr/bin/patroni | sed 's/^/patroni /'
  { ls /run/reboot-required; newer 1 /boot/vmlinuz-*; } | sed 's/^/reboot /'
  } 2>/dev/null | sort -u -k 1,1; echo end
output:
- ' /usr/lib/x86_64-linux-gnu/libc.so.6'
- patroni /usr/lib/x86_64-linux-gnu/libssl.so.3
- end
fact:
  patroni: /usr/lib/x86_64-linux-gnu/libssl.so.3
