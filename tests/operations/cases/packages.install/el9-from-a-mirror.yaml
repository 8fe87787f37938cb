platform: el9
cluster: {packages_source: pgdg, packages_pgdg_yum_url: "https://mirror.example.org/pgdg", packages_epel_url: "file:///srv/epel"}
arguments: {names: [haproxy]}
facts:
  InstalledPackages: {}
commands:
- import_key file:///srv/epel/RPM-GPG-KEY-EPEL-9 && import_key https://mirror.example.org/pgdg/keys/PGDG-RPM-GPG-KEY-$(uname -m | sed -n 's/aarch64/AARCH64-/p')RHEL
- dnf -y -q --disablerepo='pgdg*' module disable postgresql
- rpm --quiet -q dnf-plugins-core || dnf -y -q --disablerepo='pgdg*' install dnf-plugins-core
- dnf -y -q --disablerepo='pgdg*' --setopt=localpkg_gpgcheck=1 install file:///srv/epel/epel-release-latest-9.noarch.rpm https://mirror.example.org/pgdg/reporpms/EL-9-$(uname -m)/pgdg-redhat-repo-latest.noarch.rpm
- '[ ! -e /etc/yum.repos.d/pgdg-redhat-all.repo.rpmnew ] || mv -b -S .rpmsave /etc/yum.repos.d/pgdg-redhat-all.repo.rpmnew /etc/yum.repos.d/pgdg-redhat-all.repo'
- sed -i -e 's/^metalink=/#&/' -e 's|^#*baseurl=https\?://[^/]*/pub/epel/|baseurl=file:///srv/epel/|' /etc/yum.repos.d/epel*.repo
- sed -i 's|^baseurl=https\?://[^/]*/pub/repos/yum/|baseurl=https://mirror.example.org/pgdg/|' /etc/yum.repos.d/pgdg-redhat-all.repo
- . /etc/os-release; case "$ID" in rhel) dnf config-manager --set-enabled '*codeready-builder-for-rhel-9-*rhui-rpms' 2>/dev/null || subscription-manager repos --enable codeready-builder-for-rhel-9-$(uname -m)-rpms;; ol) dnf config-manager --set-enabled ol9_codeready_builder;; *) dnf config-manager --set-enabled crb;; esac
- dnf config-manager --save '--setopt=epel.excludepkgs=postgresql*,patroni*,etcd*,pgbackrest*,pgbouncer*,haproxy*,keepalived*'
- dnf config-manager --set-enabled pgdg-rhel9-extras
- dnf -y -q makecache
- 'dnf -y -q install haproxy || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
