platform: el8
cluster: {packages_source: pgdg}
arguments: {names: [nftables, etcd, patroni, pgbackrest, postgresql18-server, patroni-etcd]}
facts:
  InstalledPackages: {}
commands:
- import_key https://dl.fedoraproject.org/pub/epel/RPM-GPG-KEY-EPEL-8 && import_key https://download.postgresql.org/pub/repos/yum/keys/PGDG-RPM-GPG-KEY-$(uname -m | sed -n 's/aarch64/AARCH64-/p')RHEL
- dnf -y -q --disablerepo='pgdg*' module disable postgresql
- rpm --quiet -q dnf-plugins-core || dnf -y -q --disablerepo='pgdg*' install dnf-plugins-core
- dnf -y -q --disablerepo='pgdg*' --setopt=localpkg_gpgcheck=1 install https://dl.fedoraproject.org/pub/epel/epel-release-latest-8.noarch.rpm https://download.postgresql.org/pub/repos/yum/reporpms/EL-8-$(uname -m)/pgdg-redhat-repo-latest.noarch.rpm
- '[ ! -e /etc/yum.repos.d/pgdg-redhat-all.repo.rpmnew ] || mv -b -S .rpmsave /etc/yum.repos.d/pgdg-redhat-all.repo.rpmnew /etc/yum.repos.d/pgdg-redhat-all.repo'
- . /etc/os-release; case "$ID" in rhel) dnf config-manager --set-enabled '*codeready-builder-for-rhel-8-*rhui-rpms' 2>/dev/null || subscription-manager repos --enable codeready-builder-for-rhel-8-$(uname -m)-rpms;; ol) dnf config-manager --set-enabled ol8_codeready_builder;; *) dnf config-manager --set-enabled powertools;; esac
- dnf config-manager --save '--setopt=epel.excludepkgs=postgresql*,patroni*,etcd*,pgbackrest*,pgbouncer*,haproxy*,keepalived*'
- dnf config-manager --set-enabled pgdg-rhel8-extras
- dnf -y -q makecache
- 'dnf -y -q install nftables etcd patroni pgbackrest postgresql18-server patroni-etcd || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
