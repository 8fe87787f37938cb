# Nothing is installed or masked. Only the package lists are new.
cluster: {packages_source: distribution}
arguments: {names: [nftables, patroni, postgresql-18]}
facts:
  AvailablePackages: {but: {postgresql-18: null}}
commands:
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt update
refuses:
- 'the package repositories of node1 have no PostgreSQL 18: Debian 13 itself has 17'
- Set packages_source = "pgdg", or postgresql_version = 17.
