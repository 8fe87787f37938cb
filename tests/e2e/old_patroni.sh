# A member of a Patroni cluster as other tools deploy it: etcd without TLS, a unit and paths of its own.
# The variables are `address`, `name`, `network`, and `peers` for etcd.
systemctl mask etcd patroni
mkdir -p /etc/postgresql-common
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
apt-get -q update
DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Dpkg::Options::=--force-confold --no-install-recommends install \
    postgresql patroni python3-etcd etcd-server etcd-client
systemctl unmask etcd patroni
umask 022
cat >/etc/default/etcd <<END
NO_PROXY=*
no_proxy=*
ETCD_NAME=$name
ETCD_DATA_DIR=/var/lib/etcd/old
ETCD_LISTEN_PEER_URLS=http://$address:2380
ETCD_LISTEN_CLIENT_URLS=http://$address:2379,http://127.0.0.1:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$address:2380
ETCD_ADVERTISE_CLIENT_URLS=http://$address:2379
ETCD_INITIAL_CLUSTER=$peers
END
install -d -o postgres -g postgres /srv/pg
install -o postgres -m 600 /dev/stdin /etc/patroni/patroni.yml <<END
scope: legacy
name: old-$name
restapi: {listen: "$address:8008", connect_address: "$address:8008"}
etcd3: {hosts: "127.0.0.1:2379"}
bootstrap:
  dcs:
    postgresql:
      use_pg_rewind: true
      parameters: {max_connections: 120, work_mem: 12MB}
  initdb: [data-checksums, encoding: UTF8, locale: C.UTF-8]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $address:5432
  data_dir: /srv/pg/data
  bin_dir: $(echo /usr/lib/postgresql/*/bin)
  authentication:
    superuser: {username: postgres, password: old-superuser}
    replication: {username: replicator, password: old-replication}
  pg_hba:
    - local all postgres peer
    - host all all 127.0.0.1/32 scram-sha-256
    - host replication replicator 127.0.0.1/32 scram-sha-256
    - host replication replicator $network scram-sha-256
    - host all all $network scram-sha-256
END
cat >/etc/systemd/system/patroni.service <<END
[Service]
User=postgres
ExecStart=/usr/bin/patroni /etc/patroni/patroni.yml
KillMode=process
Restart=on-failure
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl enable --now --no-block etcd patroni
