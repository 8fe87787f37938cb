arg:
  family: el
  names:
  - patroni
  - curl
command: 'dnf -q repoquery --latest-limit=1 --qf ''%{name}: %{version}\n'' patroni curl || true'
output: |
  patroni: 4.1.5

fact:
  patroni: 4.1.5
