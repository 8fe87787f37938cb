arg: el
command: cat /etc/dnf/plugins/versionlock.list 2>/dev/null || true
output: |

  # Added lock on Thu Nov 26 01:00:00 2026
  postgresql18-server-0:18.6-1PGDG.rhel8.*
  patroni-etcd-0:4.1.5-1PGDG.rhel8.*
  !haproxy-0:3.2.8-1PGDG.rhel8.*
fact: [patroni-etcd, postgresql18-server]
