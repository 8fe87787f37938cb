"""Object stores on the host outside the cluster: MinIO and SeaweedFS for S3, and Azurite.

They come from conda-forge and npm, so this machine needs micromamba and npm. None of them reports
to its makers.
"""

import base64
import hmac
import json
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from email.utils import formatdate

from tests.e2e.support import deadlines
from tests.e2e.support import testbed as bed
from tests.testbed.hosts import STATE

HOST, ADDRESS, CA = "outsider", bed.OUTSIDER.address, "/etc/store-ca.crt"
USER, SECRET = "tester", base64.b64encode(b"only for these tests....").decode()
REGION, BUCKET = "eu-test-1", "backups"
LIMITED_USER, KMS_KEY = "cluster", "backups"
CONDA = ("micromamba", "create", "-qyc", "conda-forge")
CERTIFICATE, KEY = "/etc/store/public.crt", "/etc/store/private.key"
IDENTITY = {
    "name": USER, "credentials": [{"accessKey": USER, "secretKey": SECRET}], "actions": ["Admin"],
}  # fmt: skip
PREPARE = f"""set -e; [ ! -e {KEY} ] || exit 0
apt-get -q update && apt-get -qy install --no-install-recommends curl nftables
mkdir -p /etc/store && echo '{json.dumps({"identities": [IDENTITY]})}' >/etc/store/users.json
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={ADDRESS} \\
    -addext subjectAltName=IP:{ADDRESS} -keyout {KEY} -out {CERTIFICATE}
"""
CURL = f"curl -sS --noproxy '*' --max-time 20 --cacert {CERTIFICATE}"


@dataclass(frozen=True)
class Store:
    """A server for S3 with one bucket. If that has versions, it also has object lock."""

    package: str
    port: int
    command: str
    has_versions: bool = False

    @property
    def settings(self) -> dict[str, str]:
        return {**self._server, "type": "s3", "bucket": BUCKET, "region": REGION}

    @property
    def keys(self) -> dict[str, str]:
        return {"key": USER, "key_secret": SECRET}

    @property
    def _server(self) -> dict[str, str]:
        endpoint = f"{ADDRESS}:{self.port}"
        return {"endpoint": endpoint, "uri_style": "path", "ca_file": CA, "path": "/pgha"}

    def start(self) -> None:
        """Start the server unless it runs, and let all hosts trust it."""
        bed.on(HOST, PREPARE, timeout=deadlines.INSTALL)
        if bed.on(HOST, f"systemctl is-active {self.package}", check=False) != "active":
            self._install()
            unit = f"--unit {self.package} -p StateDirectory={self.package}"
            bed.on(HOST, f"systemd-run {unit} env {self.command}")
            bed.wait_until("the bucket", self._create_bucket, deadlines.SERVICE_BACK)
        for name in bed.HOSTS:
            bed.on(name, f"cat >{CA}; chmod 644 {CA}", False, bed.on(HOST, f"cat {CERTIFICATE}"))

    def _install(self) -> None:
        self._copy("bin", *CONDA, self.package, "--prefix")

    def _copy(self, part: str, *install: str) -> None:
        folder = STATE / "stores" / self.package
        if not (folder / part).exists():
            subprocess.run([*install, str(folder)], check=True, timeout=deadlines.INSTALL)
        bed.docker("cp", str(folder / part.partition("/")[0]), f"{bed.container(HOST)}:/opt/")

    def _create_bucket(self) -> bool:
        if not self.has_versions:
            self.request("", "-X PUT")
            return "ListBucketResult" in self.request("?list-type=2")
        self.request("", "-X PUT -H 'x-amz-bucket-object-lock-enabled: true'")
        return "Enabled" in self.request("?versioning=")

    def request(self, path: str, options: str = "", user: str = USER, secret: str = SECRET) -> str:
        login = f"--aws-sigv4 aws:amz:{REGION}:s3 --user {user}:{secret}"
        url = f"https://{ADDRESS}:{self.port}/{BUCKET}{path}"
        return bed.on(HOST, f"{CURL} {login} {options} '{url}'", check=False)

    @contextmanager
    def away(self) -> Iterator[None]:
        """Drop all packets to the server, which is worse for clients than a refusal."""
        chain = f"type filter hook input priority 0; tcp dport {self.port} drop"
        bed.on(HOST, "nft -f -", stdin=f"table ip away {{\nchain input {{\n{chain}\n}}\n}}\n")
        try:
            yield
        finally:
            bed.on(HOST, "nft delete table ip away")


class Minio(Store):
    """Clusters get keys with the policy of the manual. The key KMS_KEY can encrypt files."""

    @property
    def keys(self) -> dict[str, str]:
        return {"key": LIMITED_USER, "key_secret": SECRET}

    def start(self) -> None:
        super().start()
        (policy,) = re.findall(r"(?s)```json(.*?)```", (bed.ROOT / "docs/bucket.md").read_text())
        self.add_policy("manual", policy.replace("acme-backups", BUCKET))
        self.add_user(LIMITED_USER, SECRET)

    def add_policy(self, name: str, policy: str) -> None:
        bed.on(HOST, "cat >/etc/store/policy", stdin=policy)
        self.client(f"admin policy create store {name} /etc/store/policy")

    def add_user(self, name: str, secret: str, policy: str = "manual") -> None:
        self.client(f"admin user add store {name} {secret}")
        self.client(f"admin policy attach store {policy} --user {name}")

    @property
    def program(self) -> str:
        """The command line of MinIO's client, to which the server is `store`."""
        alias = f"MC_HOST_store=https://{USER}:{SECRET}@{ADDRESS}:{self.port}"
        return f"env HOME=/root NO_PROXY='*' {alias} /opt/bin/mc --insecure"

    def client(self, arguments: str) -> str:
        return bed.on(HOST, f"{self.program} {arguments}")

    def _install(self) -> None:
        self._copy("bin/mc", *CONDA, self.package, "minio-client", "--prefix")


class Azurite(Store):
    """Microsoft's emulator of Azure Blob Storage, which keeps no versions."""

    @property
    def settings(self) -> dict[str, str]:
        return {**self._server, "type": "azure", "account": USER, "container": BUCKET}

    @property
    def keys(self) -> dict[str, str]:
        return {"key": SECRET}

    def _install(self) -> None:
        self._copy("node_modules", "npm", "install", "--silent", self.package, "--prefix")
        install = "apt-get -qy install --no-install-recommends nodejs"
        bed.on(HOST, install, timeout=deadlines.INSTALL)

    def _create_bucket(self) -> bool:
        headers = [f"x-ms-date:{formatdate(usegmt=True)}", "x-ms-version:2021-06-08"]
        lines = ["PUT", *[""] * 11, *headers, f"/{USER}/{USER}/{BUCKET}", "restype:container"]
        signature = hmac.digest(base64.b64decode(SECRET), "\n".join(lines).encode(), "sha256")
        headers.append(f"authorization:SharedKey {USER}:{base64.b64encode(signature).decode()}")
        options = " ".join(f"-H '{header}'" for header in headers)
        url = f"https://{ADDRESS}:{self.port}/{USER}/{BUCKET}?restype=container"
        return "201 Created" in bed.on(HOST, f"{CURL} -i -X PUT {options} '{url}'", check=False)


MINIO = Minio(
    "minio-server", 9000,
    f"HOME=/root MINIO_ROOT_USER={USER} MINIO_ROOT_PASSWORD={SECRET} MINIO_SITE_REGION={REGION}"
    f" MINIO_UPDATE=off MINIO_BROWSER=off MINIO_KMS_SECRET_KEY={KMS_KEY}:{'A' * 43}="
    " /opt/bin/minio server --quiet --certs-dir /etc/store /var/lib/minio-server",
    has_versions=True,
)  # fmt: skip
# With versions, it reports directories as files, and a deploy refuses it.
SEAWEEDFS = Store(
    "seaweedfs", 8333,
    f"NO_PROXY='*' /opt/bin/weed server -ip={ADDRESS} -dir=/var/lib/seaweedfs -volume.max=50"
    " -master.telemetry=false -master.volumeSizeLimitMB=1024 -s3 -s3.config=/etc/store/users.json"
    f" -s3.cert.file={CERTIFICATE} -s3.key.file={KEY}",
)  # fmt: skip
AZURITE = Azurite(
    "azurite", 10000,
    f"AZURITE_ACCOUNTS={USER}:{SECRET} /opt/node_modules/.bin/azurite-blob --disableTelemetry"
    f" --silent --blobHost {ADDRESS} --location /var/lib/azurite --cert {CERTIFICATE} --key {KEY}",
)  # fmt: skip
