"""Fixtures for runs on the fake hosts."""

from pathlib import Path

import pytest
import yaml

from tests.support.clusters import SECRETS


@pytest.fixture(scope="module")
def secrets_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A valid secrets file."""
    file = tmp_path_factory.mktemp("secrets") / "secrets.yml"
    file.write_text(yaml.safe_dump(vars(SECRETS)))
    file.chmod(0o600)
    return file
