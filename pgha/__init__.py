"""PostgreSQL high availability on Linux hosts. CONTRIBUTING.md says what each folder has."""

from pathlib import Path

PACKAGE = Path(__file__).parent
# The folder with deploy.py, templates/ and docs/. An installed package has them inside. In a
# checkout, they are at the top, and so is operations/, to which this package has a link.
PROJECT = (PACKAGE / "operations").resolve().parent
