arg: []
command: cat /etc/os-release; echo "pgha_container=$(systemd-detect-virt --container 2>/dev/null)"; time=$(systemctl is-active systemd-timesyncd ntpsec ntp ntpd openntpd ptp4l phc2sys 2>/dev/null | grep -xm1 active); echo "pgha_time=$time"; echo "pgha_ssh_port=${SSH_CONNECTION##* }"; echo "pgha_cores=$(nproc 2>/dev/null)"; echo "pgha_clock=$(date +%s)"; echo "pgha_postgres_uid=$(id -u postgres 2>/dev/null)"; echo "pgha_postgres_home=$(find -H ~postgres -prune -user postgres 2>/dev/null)"; echo "pgha_addresses=$(PATH="$PATH:/usr/sbin" ip -4 -o addr show 2>/dev/null | awk '{ sub("/.*", "", $4); printf "%s,", $4 }')"; find /run/pgha-early-failover/metrics.prom -mmin -0.5 -exec grep ^pgha_member_hangs {} + 2>/dev/null; if ! command -v sudo >/dev/null; then echo pgha_sudo=missing; elif sudo -n true 2>/dev/null; then echo pgha_sudo=yes; fi
output: |
  PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"
  NAME="Debian GNU/Linux"
  VERSION_ID="12"
  VERSION_CODENAME=bookworm
  ID=debian
  pgha_container=docker
  pgha_time=active
  pgha_ssh_port=22
  pgha_cores=4
  pgha_clock=1772366400
  pgha_postgres_uid=1500
  pgha_postgres_home=/var/lib/pgsql/
  pgha_addresses=127.0.0.1,172.20.0.11,
  pgha_member_hangs{member="node1",cause="its disk hangs"} 1
  pgha_sudo=yes
fact:
  sudo: 'yes'
  hanging: {node1: its disk hangs}
  keeps_time: true
  postgres_home: /var/lib/pgsql
  postgres_uid: 1500
  ssh_port: 22
  cores: 4
  clock: 1772366400
  addresses: [172.20.0.11]
  container: docker
  os_release:
    PRETTY_NAME: Debian GNU/Linux 12 (bookworm)
    NAME: Debian GNU/Linux
    VERSION_ID: '12'
    VERSION_CODENAME: bookworm
    ID: debian
