platform: el9
arguments:
  names:
  - patroni
commands:
- dnf -y -q --disableplugin=versionlock upgrade --downloadonly patroni
