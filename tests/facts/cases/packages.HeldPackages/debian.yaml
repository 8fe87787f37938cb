arg: debian
command: apt-mark showhold
output: |
  haproxy
  patroni
fact: [haproxy, patroni]
