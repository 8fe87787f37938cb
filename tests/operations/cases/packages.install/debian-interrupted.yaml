# etcd and PostgreSQL are installed: do not mask etcd or write createcluster.conf again.
cluster: {packages_source: distribution}
arguments: {names: [nftables, etcd-server, postgresql-18, patroni]}
facts:
  InstalledPackages: {etcd-server: 3.4.23, postgresql-18: 18.0, nftables: 1.3.3-1}
commands:
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt update
- systemctl mask patroni.service
- 'apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt install -y --no-remove --no-install-recommends patroni || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
