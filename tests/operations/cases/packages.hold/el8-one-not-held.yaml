platform: el8
arguments: {names: [firewalld, patroni, patroni-etcd, openssh-clients]}
facts:
  HeldPackages: [patroni]
commands:
- 'rpm --quiet -q python3-dnf-plugin-versionlock || dnf -y -q --disablerepo=''pgdg*'' install python3-dnf-plugin-versionlock || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
- dnf -q versionlock add patroni-etcd
