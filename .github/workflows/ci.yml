# This workflow has never run. docs/limits.md lists what is not tested.
name: ci
on:
  push:
  pull_request:

jobs:
  unit:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - run: make lint unit

  # With the real packages of PGDG, which the test hosts use where they can reach its repository.
  debian:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - run: make e2e
      - run: make debian-smoke

  # The real packages of Rocky Linux and PGDG, which the emulated hosts do not have.
  rocky:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        image: ["rockylinux:8", "rockylinux:9"]
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - run: make demo BASE_IMAGE=${{ matrix.image }}
      - run: .venv/bin/pyinfra inventories/docker.py deploy.py -y
      - run: .venv/bin/pyinfra inventories/docker.py verify.py -y
