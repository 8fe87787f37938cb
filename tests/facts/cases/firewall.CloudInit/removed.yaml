command: case $(dpkg-query -W -f '${db:Status-Status}' cloud-init 2>/dev/null) in config-files) [ ! -e /etc/firewalld/policies/pgha.xml ] || echo removed;; installed) [ -e /etc/cloud/cloud-init.disabled ] || ! systemctl -q is-enabled firewalld 2>/dev/null || ! systemctl show -p Before firewalld | grep -q network-pre || echo conflicts;; esac
output: |
  removed
fact: removed
