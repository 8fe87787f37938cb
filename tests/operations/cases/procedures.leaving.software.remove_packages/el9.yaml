platform: el9
facts:
  HostOrigins:
    footprint:
      packages: [haproxy]
  AllPackages: [haproxy]
  MatchingPaths: []
  HeldPackages: [haproxy, linux-image-6.1]
  UnneededPackages:
    in turn:
    - []
    - [haproxy]
commands:
- dnf -y -q --disablerepo='*' versionlock delete haproxy
- dnf -y -q --disablerepo='*' mark install haproxy
- dnf -y -q --disablerepo='*' mark remove haproxy
- dnf -y -q --disablerepo='*' --noautoremove remove haproxy
