command: for name in iptables netfilter-persistent shorewall ferm; do systemctl -q is-active $name && echo $name; done; iptables -S INPUT 2>/dev/null | awk '/ -j (ufw-|INPUT_ZONES)/ { known = 1 } /^-[PA] INPUT (-j )?(DROP|REJECT)/ { drops = 1 } END { if (drops && !known) print "iptables" }'
output: |
  ferm
fact: ferm
