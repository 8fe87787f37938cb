facts:
  EtcdUsers: {root: [root], root-d99ba5bf: [root], patroni-c3a3a3d4: [patroni]}
  FilesAndUnits: {paths: desired, but: {/usr/local/sbin/pgha-etcdctl: changed}}
commands:
- command: write /usr/local/sbin/pgha-etcdctl root:root 700 if {} --command-timeout=5s --endpoints https://10.0.0.11:2379,https://10.0.0.12:2379,https://10.0.0.13:2379 user list >/dev/null 2>&1
  stdin: |
    #!/bin/sh
    # Managed by pgha: etcdctl with an administrator's login, for root on this host.
    # Users of the current passwords: root-d99ba5bf, patroni-c3a3a3d4
    export ETCDCTL_USER=root-d99ba5bf
    export ETCDCTL_PASSWORD=etcdRootPass5
    export ETCDCTL_CACERT=/etc/pgha/ca.crt
    export ETCDCTL_CERT=/etc/pgha/etcd/tls.crt
    export ETCDCTL_KEY=/etc/pgha/etcd/tls.key
    # A proxy in /etc/environment is for the internet only.
    export NO_PROXY='*'
    # etcdctl refuses this variable together with the option.
    case "$*" in
    *--endpoints*) ;;
    *) export ETCDCTL_ENDPOINTS="${ETCDCTL_ENDPOINTS:-https://127.0.0.1:2379}" ;;
    esac
    exec etcdctl "$@"
