"""Write the configuration with which your own Prometheus monitors the cluster.

    pyinfra inventory.py day2/export_monitoring.py -y

Writes the folder prometheus/ to this directory: the jobs (prometheus.yml), the alerts, the CA's
certificate, and a certificate that the exporters accept. The certificate is valid for
tls_certificate_days, and until the CA is rotated. Prometheus has to run in monitoring_networks.

With `--data into=FOLDER`, it adds the cluster to a folder that several clusters share.
"""

from pgha.operations import preflight, run
from pgha.operations.monitoring import export
from pgha.operations.preflight import secrets_id
from pgha.operations.secrets import require_secrets

secrets = require_secrets("the CA signs the certificate")
node = preflight.enter()
secrets_id.refuse(node)
if run.first_of(node.cluster.hosts):
    export.export_configuration(cluster=node.cluster, secrets=secrets)
