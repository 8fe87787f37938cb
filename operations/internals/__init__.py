"""What pgha knows of pyinfra and paramiko beyond their public interfaces.

Other modules call pyinfra's public functions and methods, and read a few attributes.
tests/test_structure.py lists those, and two exceptions. CONTRIBUTING.md says how to support a new
release of pyinfra.
"""

# Test a newer release before allowing it here and in pyproject.toml.
PYINFRA_VERSIONS = ">=3.10,<3.11"
