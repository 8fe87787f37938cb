arg:
  names: [firewalld]
command: LC_ALL=C apt-get -s install --no-install-recommends firewalld 2>/dev/null | awk '$1 == "Remv" { print $2 }'
output: |
  cloud-init
fact: [cloud-init]
