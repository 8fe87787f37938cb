"""The services that export metrics, and the ports at which Prometheus reads them."""

# Programs that translate the statistics of a service.
EXPORTERS = ("node", "postgres", "pgbouncer")
# Their usual ports, and those where HAProxy and etcd serve only metrics. So monitoring needs no
# access to etcd itself. Patroni exports metrics at its own port.
PORTS = {"node": 9100, "postgres": 9187, "pgbouncer": 9127, "haproxy": 8405, "etcd": 9379}
# Prometheus and Alertmanager on the monitoring host, at their usual ports.
PROMETHEUS_PORT, ALERTMANAGER_PORT = 9090, 9093
PURPOSES = {
    "node": "metrics of the host",
    "postgres": "metrics of PostgreSQL",
    "pgbouncer": "metrics of PgBouncer",
    "haproxy": "metrics of HAProxy",
    "etcd": "metrics of etcd",
}
