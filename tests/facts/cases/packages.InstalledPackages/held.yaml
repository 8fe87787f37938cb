arg:
  family: debian
  names:
  - haproxy
  - etcd-server
  - patroni
command: dpkg-query -W -f '${db:Status-Abbrev} ${Package} ${Version}\n' haproxy etcd-server patroni 2>/dev/null || true
output:
- hi  patroni 4.0.7-3
fact:
  patroni: 4.0.7-3
