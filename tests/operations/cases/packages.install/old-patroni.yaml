cluster: {packages_source: distribution}
arguments: {names: [patroni, postgresql-18]}
facts:
  AvailablePackages: {but: {patroni: 3.0.2-1}}
commands:
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt update
refuses:
- 'patroni 3.0.2-1 on node1 is too old: a cluster with PostgreSQL 18 needs Patroni 4.0.7 or newer'
