# Removed but configured (rc) and merely known (un) are not installed.
arg:
  family: debian
  names:
  - haproxy
  - etcd-server
  - patroni
command: dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\n' haproxy etcd-server patroni 2>/dev/null || true
output: "ii  haproxy 2.6.12-1+deb12u1\nrc  etcd-server 3.4.23-4\nun  patroni \n"
fact:
  haproxy: 2.6.12-1+deb12u1
