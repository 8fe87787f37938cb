"""The keys and certificates of a host's services, and what the services present."""

import shlex
from typing import TypedDict

from pyinfra.api import StringCommand
from typing_extensions import override

from pgha.facts import Fact
from pgha.facts.as_owner import AS_OWNER
from pgha.model.tls import CA_FILE, SERVERS_FILE

# A service on a healthy host answers a local handshake much faster.
HANDSHAKE_SECONDS = 5


class CertificateFiles(TypedDict):
    """The files of one service: a certificate request made with its key, and its certificate.

    Both are PEM, or "" if the file is missing. `access` is the key's mode and owner ("600 etcd").
    """

    request: str
    certificate: str
    access: str


class ServiceCertificates(Fact[dict[str, CertificateFiles] | None]):
    """Return the certificate files in each directory; the keys stay on the host.

    + directories: each contains tls.key and tls.crt
    """

    @override
    def command(self, directories: list[str]) -> StringCommand:
        read = (
            'if [ -s "$0/tls.key" ]; then echo "access $(stat -c "%a %U" "$0/tls.key")";'
            ' openssl req -new -key "$0/tls.key" -subj /CN=pgha; fi;'
            ' if [ -f "$0/tls.crt" ]; then cat "$0/tls.crt"; fi'
        )
        return StringCommand(
            f"{AS_OWNER}for dir in {shlex.join(directories)}; do"
            f' echo "directory $dir"; as_owner sh -c {shlex.quote(read)} "$dir/"; done; echo end'
        )

    @override
    def process(self, output: list[str]) -> dict[str, CertificateFiles]:
        directories: dict[str, CertificateFiles] = {}
        files = CertificateFiles(request="", certificate="", access="")
        part = "request"
        for line in output:
            word, _, rest = line.partition(" ")
            if word == "directory":
                files = CertificateFiles(request="", certificate="", access="")
                directories[rest] = files
            elif word == "access":
                files["access"] = rest
            elif line != "end":
                if line.startswith("-----BEGIN"):
                    part = "request" if "REQUEST" in line else "certificate"
                files[part] += f"{line}\n"  # type: ignore[literal-required]  # one of the two
        return directories


class TrustedCertificates(Fact[str | None]):
    """Return the CA certificates that a host trusts, as PEM; "" if it has no CA file yet."""

    path = CA_FILE

    @override
    def command(self) -> StringCommand:
        return StringCommand(f"if [ -e {self.path} ]; then cat {self.path}; fi; echo end")

    @override
    def process(self, output: list[str]) -> str:
        return "".join(f"{line}\n" for line in output[:-1])


class TrustedServers(TrustedCertificates):
    """Return the same for connections to PostgreSQL; "" without the company's certificate."""

    path = SERVERS_FILE


# Prints the server's certificate from the output of s_client.
REPORT = """
report() {
  echo "from $1"
  sed -n '/^-----BEGIN CERT/,/^-----END CERT/p'
}
"""


class Handshakes(Fact[dict[str, str] | None]):
    """Return the certificate (PEM) that each port of this host presents, "none" without an answer.

    "file" is the certificate in the directory.

    + address: where the services listen
    + directory: of the certificate that the services should present; also used as client
    + ports: the values are for `openssl s_client -starttls`, "" for plain TLS
    """

    program = "openssl"

    @override
    def command(self, address: str, directory: str, ports: dict[int, str]) -> StringCommand:
        certificate, key = (shlex.quote(f"{directory}/tls.{end}") for end in ("crt", "key"))
        connect = f"timeout {HANDSHAKE_SECONDS} openssl s_client"
        sources = {"file": f"cat {certificate}"}
        for port, protocol in ports.items():
            # PgBouncer cannot verify a client's certificate, and would log an error for it.
            options = f"-starttls {protocol}" if protocol else f"-cert {certificate} -key {key}"
            sources[str(port)] = f"{connect} -connect {address}:{port} {options} </dev/null"
        reports = [f"{source} 2>/dev/null | report {name}" for name, source in sources.items()]
        return StringCommand("\n".join([REPORT.strip(), *reports, "echo end"]))

    @override
    def process(self, output: list[str]) -> dict[str, str]:
        certificates: dict[str, list[str]] = {}
        for line in output[:-1]:
            if line.startswith("from "):
                certificate = certificates.setdefault(line.removeprefix("from "), [])
            else:
                certificate.append(line)
        return {name: "\n".join(lines) or "none" for name, lines in certificates.items()}
