cluster: {packages_source: distribution}
arguments: {names: [firewalld]}
facts:
  AptEffects: {removed: [cloud-init]}
commands:
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt update
refuses:
- apt would remove cloud-init
- sudo apt remove cloud-init
