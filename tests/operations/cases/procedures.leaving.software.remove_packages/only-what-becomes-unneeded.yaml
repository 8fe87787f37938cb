facts:
  HostOrigins:
    footprint:
      packages: [curl, haproxy]
  AllPackages: [curl, haproxy]
  MatchingPaths: []
  HeldPackages: [haproxy, linux-image-6.1]
  DivertedFiles: [/etc/haproxy/haproxy.cfg, /etc/other]
  UnneededPackages:
    in turn:
    - [linux-image-6.1]
    - [haproxy, liblua5.4-0, linux-image-6.1]
commands:
- apt-mark -qq unhold haproxy
- rm -f /etc/haproxy/haproxy.cfg.distrib && dpkg-divert --quiet --local --no-rename --remove /etc/haproxy/haproxy.cfg
- apt-mark -qq manual curl haproxy
- apt-mark -qq auto curl haproxy
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt purge -y haproxy liblua5.4-0
