# A name without a version is known, but no repository has it.
arg:
  family: debian
  names:
  - patroni
  - postgresql-18
command: LC_ALL=C apt-cache policy patroni postgresql-18 | awk '/^[^ ]/ { name = $1 } $1 == "Candidate:" { print name, $2 }'
output: |
  patroni: 4.0.7-3~deb13u1
  postgresql-18: (none)
fact:
  patroni: 4.0.7-3~deb13u1
