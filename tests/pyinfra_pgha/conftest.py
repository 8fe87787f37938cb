from pathlib import Path

import pytest

from tests.pyinfra_pgha.projects import Project


@pytest.fixture
def project(tmp_path: Path) -> Project:
    return Project(tmp_path)
