"""Build the image of test hosts, and its base image where this machine can."""

import hashlib
import os
import shutil
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from platform import freedesktop_os_release

from pgha.model.systems.platforms import Platform
from tests.testbed.engine import TestbedError, apt_install, can_install, docker, run_visibly, say
from tests.testbed.hosts import STATE
from tests.testbed.system import LOCAL_PACKAGES, System

FOLDER = Path(__file__).resolve().parent
EL, PGDG, EXPERIMENTAL = FOLDER / "el", FOLDER / "pgdg", FOLDER / "experimental"
HOST_IMAGE, DEBIAN_IMAGE, EL_IMAGE, PGDG_IMAGE = "pgha-host", "pgha-base", "pgha-el", "pgha-pgdg"
EXPERIMENTAL_IMAGE, SNAPSHOT_IMAGE = "pgha-experimental", "pgha-snapshot"
PG15, PG15_IMAGE = FOLDER / "pg15", "pgha-pg15"
VM, VM_IMAGE = FOLDER / "vm", "pgha-vm"
LABEL = "pgha.inputs"
# By base, the release that this machine can build with mmdebstrap.
DEBIAN_RELEASES = {"debian13": "trixie", "debian13-pg17": "trixie", "forky": "forky"}

# A mirror may be older than its Release file allows, which does not matter for test hosts. Without
# translated descriptions, package lists are half as large.
_MMDEBSTRAP = (
    "mmdebstrap",
    "--variant=minbase",
    '--aptopt=Acquire::Check-Valid-Until "false"',
    '--aptopt=Acquire::Languages "none"',
)


def ensure_image(system: System, is_hardened: bool = False) -> str:
    """Return the name of the image of test hosts; build it if it is missing or outdated."""
    stage = "hardened" if is_hardened else "plain"
    image = f"{HOST_IMAGE}:{system.base.replace('/', '-').replace(':', '-')}-{stage}"
    files = sorted(file for file in (FOLDER / "hardened").rglob("*") if file.is_file())
    sources = [FOLDER / "Dockerfile", FOLDER / "entrypoint.sh", *files]
    _ensure_built(image, FOLDER, sources, {"BASE": _base_image(system)}, stage)
    return image


def ensure_machine_image(system: System) -> str:
    """Return the image of a container that runs a virtual machine with this system."""
    sources = sorted(file for file in VM.rglob("*") if file.is_file())
    base = ensure_image(system)
    platform = Platform("debian", "trixie", system.postgresql_version)
    packages = platform.packages(frozenset({"postgres"}), with_chrony=False)
    arguments = {"BASE": base, "PACKAGES": " ".join(packages)}
    return _ensure_built_in_stages(base.replace(HOST_IMAGE, VM_IMAGE), VM, sources, arguments)


def ensure_vagrant_image(system: System, public_key: str) -> str:
    """Return the image of a test host that Vagrant can log in to."""
    base, folder = ensure_image(system), FOLDER / "vagrant"
    image = f"{base}-vagrant"
    _ensure_built(image, folder, [folder / "Dockerfile"], {"BASE": base, "KEY": public_key})
    return image


def version(system: System) -> str:
    """Return what changes with the image of hardened hosts."""
    return _label_of(ensure_image(system, is_hardened=True))


def _base_image(system: System) -> str:
    """Return the image that the image of test hosts is built from."""
    if system.base in ("el8", "el9", "el10"):
        return _ensure_emulated_el(system.base.removeprefix("el"))
    if system.base == "forky-pg19":
        return _ensure_experimental()
    if system.base == "debian13-pg15":
        return _ensure_pg15(_base_image(replace(system, base="debian13")))
    release = DEBIAN_RELEASES.get(system.base)
    base = ensure_debian(release) if release else system.base
    return _ensure_pgdg_mirror(base) if system.mirror else base


def _ensure_emulated_el(release: str) -> str:
    """Return the image of emulated Enterprise Linux; build it from forky's packages."""
    sources = sorted(file for file in EL.rglob("*") if file.is_file() and file.suffix != ".md")
    arguments = {"BASE": ensure_debian("forky"), "RELEASE": release}
    return _ensure_built_in_stages(f"{EL_IMAGE}:{release}", EL, sources, arguments)


def _ensure_experimental() -> str:
    """Return the image of forky with PostgreSQL 19."""
    image = f"{EXPERIMENTAL_IMAGE}:forky"
    arguments = {"BASE": ensure_debian("forky")}
    _ensure_built(image, EXPERIMENTAL, [EXPERIMENTAL / "Dockerfile"], arguments)
    return image


def _ensure_pg15(debian: str) -> str:
    """Return the image of Debian 13 that can also install PostgreSQL 15."""
    image = f"{PG15_IMAGE}:trixie"
    _ensure_built(image, PG15, [PG15 / "Dockerfile"], {"BASE": debian})
    return image


def _ensure_pgdg_mirror(debian: str) -> str:
    """Return the image of Debian 13 with a mirror of PGDG's repository."""
    dockerfile = PGDG / "Dockerfile"
    sources = [dockerfile, *sorted(LOCAL_PACKAGES.glob("*.deb"))]
    return _ensure_built_in_stages(
        f"{PGDG_IMAGE}:trixie", LOCAL_PACKAGES, sources, {"BASE": debian}, dockerfile
    )


def _ensure_built_in_stages(
    image: str, folder: Path, sources: Sequence[Path], arguments: Mapping[str, str],
    dockerfile: Path | None = None,
) -> str:  # fmt: skip
    """Build the image, and its stage `packages` under a name, so that `make clean` finds it."""
    for name, stage in ((f"{image}-packages", "packages"), (image, "")):
        _ensure_built(name, folder, sources, arguments, stage, dockerfile)
    return image


def _ensure_built(
    image: str, folder: Path, sources: Sequence[Path], arguments: Mapping[str, str],
    target: str = "", dockerfile: Path | None = None,
) -> None:  # fmt: skip
    """Build the image unless it was built from the same sources, arguments and base image.

    + dockerfile: None for the one in the folder
    """
    inputs = _hash(
        _label_of(arguments["BASE"]).encode(),
        *(value.encode() for value in arguments.values()),
        *(source.read_bytes() for source in sources),
    )
    if _label_of(image) == inputs:
        return
    command = ["docker", "build", "--force-rm", "--tag", image, "--label", f"{LABEL}={inputs}"]
    for name, value in arguments.items():
        command += ["--build-arg", f"{name}={value}"]
    command += ["--target", target] if target else []
    command += ["--file", str(dockerfile)] if dockerfile else []
    run_visibly(
        f"build image {image}",
        [*command, str(folder)],
        {} if _has_buildx() else {"DOCKER_BUILDKIT": "0"},
    )


def _has_buildx() -> bool:
    return docker("buildx", "version", check=False) != ""


def _hash(*inputs: bytes) -> str:
    return hashlib.sha256(b"\0".join(inputs)).hexdigest()[:16]


def _label_of(image: str) -> str:
    template = f'{{{{ index .Config.Labels "{LABEL}" }}}}'
    return docker("image", "inspect", "--format", template, image, check=False)


def ensure_debian(release: str) -> str:
    """Return the base image of a Debian release: this machine's own, or else the registry's."""
    image, command = f"{DEBIAN_IMAGE}:{release}", [*_MMDEBSTRAP, release]
    recipe = _hash(" ".join(command).encode())
    if _label_of(image) == recipe:
        return image
    if not can_bootstrap():
        return _pull(f"debian:{release}")
    if shutil.which("mmdebstrap") is None:
        apt_install("mmdebstrap", "debian-archive-keyring")
    STATE.mkdir(exist_ok=True)
    tarball = STATE / f"base-{os.getpid()}.tar"
    try:
        run_visibly(f"create the base image of {release} with mmdebstrap", [*command, str(tarball)])
        say(f"importing it as {image}")
        docker("import", "--change", f"LABEL {LABEL}={recipe}", str(tarball), image)
    finally:
        tarball.unlink(missing_ok=True)
    return image


def can_bootstrap() -> bool:
    """Return whether this user can create a base image with mmdebstrap."""
    if shutil.which("mmdebstrap"):
        return os.geteuid() == 0 or shutil.which("newuidmap") is not None
    # Ubuntu's debian-archive-keyring may lack the keys of Debian's newer releases.
    return can_install() and freedesktop_os_release()["ID"] == "debian"


def _pull(image: str) -> str:
    if not docker("images", "--quiet", image):
        try:
            run_visibly(f"pull {image}", ["docker", "pull", image])
        except TestbedError as error:
            raise TestbedError(
                str(error),
                "To create it without a registry, run: sudo apt-get install mmdebstrap uidmap",
            ) from None
    return image


def remove_images() -> list[str]:
    """Remove all images that this module has built, and return their names."""
    output = docker(
        "images", "--filter", f"label={LABEL}", "--format", "{{.Repository}}:{{.Tag}} {{.ID}}"
    )
    ours = {HOST_IMAGE, DEBIAN_IMAGE, EL_IMAGE, PGDG_IMAGE, EXPERIMENTAL_IMAGE, SNAPSHOT_IMAGE}
    ours |= {PG15_IMAGE, VM_IMAGE, "<none>"}
    images = [line.split() for line in output.splitlines() if line.split(":")[0] in ours]
    if images:
        # Docker lists the newest images first, so derived images are removed before their base.
        docker("rmi", "--force", *dict.fromkeys(identifier for _, identifier in images))
    return [name for name, _ in images]
