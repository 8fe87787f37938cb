"""Print the secrets of the cluster on stdout. No other command prints them.

    pyinfra @local day2/show_secrets.py -y
    pyinfra @local day2/show_secrets.py -y --data secret=app

The first command prints the content of the secrets file, the second one the value of one secret.
`@local` connects to no host, so this works while hosts are down. If your inventory or its settings
name the secrets file, write `--data secrets_file=clusters/shop/secrets.yml` or use your inventory
instead of `@local`. A log of this command contains the secrets: do not keep one.
"""

import click
from pyinfra import host, inventory, logger

from pgha.model.errors import ClusterError
from pgha.model.secrets import store
from pgha.operations import run
from pgha.operations.secrets import require_secrets, secrets_source
from pgha.operations.util.errors import report_errors
from pgha.operations.util.screen import tell

secrets = require_secrets("there is nothing to show")
if run.first_of(inventory):
    name = run.options().secret
    # With @local, the settings may be those of another cluster.
    roles = host.data.get("postgresql_roles") if run.inventory_file().suffix else None
    role = roles.get(name) if isinstance(roles, dict) else None
    with report_errors():
        if isinstance(role, dict) and role.get("state") == "absent":
            raise ClusterError(
                f"the role {name} is absent in postgresql_roles, so deploys drop it",
                f'If {name} should log in, remove its "state": "absent", and deploy.',
            )
        text = store.text(secrets, name)
    logger.warning(f"printing secrets from {secrets_source().name} on stdout")
    if name in secrets.roles and isinstance(roles, dict) and name not in roles:
        tell(
            f"Warning: {name} is not in postgresql_roles. A role that was deleted there cannot log"
            " in, and gets this password if you add it again."
        )
    click.echo(text, nl=False)
