platform: el9
arguments:
  names:
  - patroni
commands:
- dnf -q clean packages && dnf -y -q --disableplugin=versionlock --setopt=keepcache=1 upgrade --downloadonly openssh-server patroni
