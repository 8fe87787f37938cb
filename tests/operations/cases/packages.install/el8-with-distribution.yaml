platform: el8
cluster: {packages_source: distribution}
arguments: {names: [nftables, haproxy]}
facts:
  InstalledPackages: {}
commands:
- rpm --import https://dl.fedoraproject.org/pub/epel/RPM-GPG-KEY-EPEL-8
- dnf -y -q --setopt=localpkg_gpgcheck=1 install dnf-plugins-core https://dl.fedoraproject.org/pub/epel/epel-release-latest-8.noarch.rpm
- . /etc/os-release; case "$ID" in rhel) dnf config-manager --set-enabled '*codeready-builder-for-rhel-8-*rhui-rpms' 2>/dev/null || subscription-manager repos --enable codeready-builder-for-rhel-8-$(uname -m)-rpms;; ol) dnf config-manager --set-enabled ol8_codeready_builder;; *) dnf config-manager --set-enabled powertools;; esac
- 'dnf -y -q install nftables haproxy || { echo ''HINT: Can this host reach its package repositories? The setting packages_source selects them.'' >&2; exit 1; }'
