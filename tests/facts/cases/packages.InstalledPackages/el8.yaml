arg:
  family: el
  names:
  - haproxy
  - patroni
command: rpm -q --qf 'ii  %{NAME} %{VERSION}-%{RELEASE}\n' haproxy patroni || true
output: |
  ii  haproxy 1.8.27-5.el8
  package patroni is not installed
fact:
  haproxy: 1.8.27-5.el8
