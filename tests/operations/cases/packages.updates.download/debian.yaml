arguments:
  names:
  - patroni
commands:
- '[ -z "$(dpkg --audit)" ] || exit 0; apt() { for try in $(seq 300); do output=$(LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q -o DPkg::Lock::Timeout=600 -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" 2>&1) && { echo "$output"; return; }; case $output in *"Could not get lock"*) sleep 1;; *) break;; esac; done; echo "$output" >&2; return 1; }; apt install -y --only-upgrade --no-remove --no-install-recommends --allow-change-held-packages --download-only patroni'
