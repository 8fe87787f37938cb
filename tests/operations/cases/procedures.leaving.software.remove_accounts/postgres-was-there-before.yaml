facts:
  HostOrigins:
    footprint:
      packages: [etcd-server, postgresql-18]
      accounts: [etcd]
    accounts: [etcd, postgres]
  AllPackages: []
  MatchingPaths: []
commands:
- tries=0; until ! getent passwd etcd >/dev/null || userdel etcd ; do tries=$((tries + 1)); [ $tries -lt 30 ] && echo >&2 || exit 1; sleep 1; done ; ! getent group etcd >/dev/null || groupdel etcd
