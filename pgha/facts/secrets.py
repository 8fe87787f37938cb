"""Which secrets a host has been deployed with."""

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.model.secrets.identity import FILE, HostSecrets
from pgha.model.tls import CA_FILE


class DeployedSecrets(Fact[HostSecrets | None]):
    """Return the ID of this host's secrets, and the certificates of their CA."""

    @override
    def command(self) -> StringCommand:
        return StringCommand(
            f'echo "id $(cat {FILE} 2>/dev/null)"; cat {CA_FILE} 2>/dev/null; echo; echo end'
        )

    @override
    def process(self, output: list[str]) -> HostSecrets:
        first, *certificates = output[:-1]
        return HostSecrets(first.removeprefix("id").strip(), "\n".join(certificates).strip())
