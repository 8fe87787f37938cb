# A member of a Patroni cluster as people set it up by hand: Patroni from pip with a unit of its own, etcd's
# old API without TLS, and WAL that goes to a backup host over SSH.
# The variables are `address`, `name`, `network`, `backup`, and `peers` for etcd.
umask 022
systemctl mask etcd
mkdir -p /etc/postgresql-common /etc/patroni /etc/pgbackrest
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.conf
apt-get -q update
DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Dpkg::Options::=--force-confold --no-install-recommends install \
    postgresql pgbackrest openssh-client etcd-server etcd-client \
    python3-{etcd,psycopg2,yaml,click,prettytable,dateutil,psutil,ydiff}
systemctl unmask etcd

# The hosts cannot reach PyPI, so this puts Debian's files where pip does, with an older version.
cd "$(mktemp -d)" && apt-get -q download patroni && dpkg -x patroni_*.deb .
modules=$(python3 -c 'import site; print(site.getsitepackages()[0])')
mkdir -p "$modules" && cp -r usr/lib/python3/dist-packages/patroni* "$modules"
cp usr/bin/patroni usr/bin/patronictl /usr/local/bin
echo "__version__ = '4.0.4'" >"$modules/patroni/version.py"

cat >/etc/default/etcd <<END
NO_PROXY=*
no_proxy=*
ETCD_NAME=$name
ETCD_ENABLE_V2=true
ETCD_DATA_DIR=/var/lib/etcd/default.etcd
ETCD_LISTEN_PEER_URLS=http://$address:2380
ETCD_LISTEN_CLIENT_URLS=http://$address:2379,http://127.0.0.1:2379
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$address:2380
ETCD_ADVERTISE_CLIENT_URLS=http://$address:2379
ETCD_INITIAL_CLUSTER=$peers
END
cat >/etc/pgbackrest/pgbackrest.conf <<END
[global]
repo1-host=$backup
repo1-host-user=postgres
[pg-ha-cluster]
pg1-path=/data/pgdata
END
install -d -o postgres -g postgres -m 700 /data/pgdata
install -o postgres -m 600 /dev/stdin /etc/patroni/postgres.yml <<END
scope: postgres-ha
namespace: /db/
name: $name
restapi: {listen: "$address:8008", connect_address: "$address:8008"}
etcd: {host: "127.0.0.1:2379"}
bootstrap:
  dcs:
    postgresql:
      use_pg_rewind: true
      parameters:
        max_connections: 120
        work_mem: 12MB
        archive_mode: "on"
        archive_command: pgbackrest --stanza=pg-ha-cluster archive-push %p
  initdb: [data-checksums, encoding: UTF8, locale: C.UTF-8]
postgresql:
  listen: 0.0.0.0:5432
  connect_address: $address:5432
  data_dir: /data/pgdata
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
ExecStart=/usr/local/bin/patroni /etc/patroni/postgres.yml
KillMode=process
Restart=on-failure
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl enable --now --no-block etcd patroni
