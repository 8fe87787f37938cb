command: |-
  is_open() { find "$@" -lname /dev/watchdog -o -lname /dev/watchdog0 2>/dev/null | grep -q .; }
  patroni=$(systemctl show -p MainPID --value patroni)
  if [ ! -c /dev/watchdog ]; then echo missing
  elif is_open /proc/$patroni/fd; then echo armed
  elif is_open /proc/[0-9]*/fd; then echo taken
  elif runuser -u postgres -- test -w /dev/watchdog; then echo ready
  else echo denied; fi
output: |
  armed
fact: armed
