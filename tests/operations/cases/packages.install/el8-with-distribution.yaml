platform: el8
cluster: {packages_source: distribution}
arguments: {names: [nftables, haproxy]}
facts:
  InstalledPackages: {}
commands:
- import_key https://dl.fedoraproject.org/pub/epel/RPM-GPG-KEY-EPEL-8
- rpm --quiet -q dnf-plugins-core || dnf -y -q --disablerepo='pgdg*' install dnf-plugins-core
- dnf -y -q --disablerepo='pgdg*' --setopt=localpkg_gpgcheck=1 install https://dl.fedoraproject.org/pub/epel/epel-release-latest-8.noarch.rpm
- . /etc/os-release; case "$ID" in rhel) dnf config-manager --set-enabled '*codeready-builder-for-rhel-8-*rhui-rpms' 2>/dev/null || subscription-manager repos --enable codeready-builder-for-rhel-8-$(uname -m)-rpms;; ol) dnf config-manager --set-enabled ol8_codeready_builder;; *) dnf config-manager --set-enabled powertools;; esac
- 'dnf -y -q install nftables haproxy || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
