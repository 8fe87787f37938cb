arg: []
command: cat /etc/os-release; echo "pgha_container=$(systemd-detect-virt --container 2>/dev/null)"; time=$(systemctl is-active systemd-timesyncd ntpsec ntp ntpd openntpd ptp4l phc2sys 2>/dev/null | grep -xm1 active); echo "pgha_time=$time"; echo "pgha_ssh_port=${SSH_CONNECTION##* }"; echo "pgha_cores=$(nproc 2>/dev/null)"; echo "pgha_clock=$(date +%s)"; echo "pgha_postgres_uid=$(id -u postgres 2>/dev/null)"; echo "pgha_postgres_home=$(find -H ~postgres -prune -user postgres 2>/dev/null)"; echo "pgha_addresses=$(PATH="$PATH:/usr/sbin" ip -4 -o addr show 2>/dev/null | awk '{ sub("/.*", "", $4); printf "%s,", $4 }')"; find /run/pgha-early-failover/metrics.prom -mmin -0.5 -exec grep ^pgha_member_hangs {} + 2>/dev/null; if ! command -v sudo >/dev/null; then echo pgha_sudo=missing; elif sudo -n true 2>/dev/null; then echo pgha_sudo=yes; fi
output: |
  NAME="Rocky Linux"
  VERSION="8.10 (Green Obsidian)"
  ID="rocky"
  ID_LIKE="rhel centos fedora"
  VERSION_ID="8.10"

  pgha_container=none
  pgha_ssh_port=2222
  pgha_cores=2
  pgha_clock=1772366400
  pgha_addresses=127.0.0.1,10.0.0.12,10.8.0.2,
fact:
  sudo: ''
  hanging: {}
  keeps_time: false
  postgres_home: ''
  postgres_uid: 0
  ssh_port: 2222
  cores: 2
  clock: 1772366400
  addresses: [10.0.0.12, 10.8.0.2]
  container: ''
  os_release:
    NAME: Rocky Linux
    VERSION: 8.10 (Green Obsidian)
    ID: rocky
    ID_LIKE: rhel centos fedora
    VERSION_ID: '8.10'
