platform: debian
arguments: {names: [firewalld, haproxy, postgresql-18]}
facts:
  HeldPackages: []
commands:
- apt-mark hold haproxy postgresql-18
