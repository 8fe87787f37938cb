platform: debian
cluster: {packages_source: none}
arguments: {names: [nftables, etcd-server, etcd-client, patroni, pgbackrest, curl, postgresql-18, python3-etcd]}
facts:
  InstalledPackages: {}
commands:
- apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt update
- write /etc/postgresql-common/createcluster.conf root:root 644
- systemctl mask etcd.service patroni.service
- 'apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt install -y --no-remove --no-install-recommends nftables etcd-server etcd-client patroni pgbackrest curl postgresql-18 python3-etcd || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
