"""Create a certificate with which a role logs in to PostgreSQL instead of a password.

    pyinfra inventory.py day2/client_certificate.py -y --data role=reporting

Writes reporting.key and reporting.crt to this directory, for libpq's sslkey and sslcert. The role
also needs a rule with the method cert in postgresql_access_rules. The certificate is valid for
tls_certificate_days, and until the CA is rotated.
"""

from pgha.operations import run
from pgha.operations.secrets import require_secrets, write_client_certificate

secrets = require_secrets("the CA signs the certificate")
if run.first_of(run.cluster().hosts):
    write_client_certificate(secrets=secrets)
