# GitHub has never run this workflow.
name: ci
on:
  push:
  pull_request:
  schedule:
    - cron: "0 2 * * *"
  workflow_dispatch:

jobs:
  # With the real packages of PGDG, which the test hosts use where they can reach its repository.
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - run: sudo apt-get update && sudo apt-get install -y haproxy # checks its configuration
      # As root, since the tests that run PostgreSQL on this machine are skipped otherwise.
      - run: sudo env "PATH=$PATH" CI=true make test test-rest

  shards:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: echo "names=$(python3 -m tests.shards)" >>"$GITHUB_OUTPUT"

  test-shard:
    needs: shards
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(needs.shards.outputs.names) }}
    steps:
      - uses: actions/checkout@v4
        with: {fetch-depth: 0} # the tests deploy the released versions, too
      - uses: actions/setup-python@v5
        with: {python-version: "3.11"}
      - uses: mamba-org/setup-micromamba@v2 # installs the object stores
      - run: sudo env "PATH=$PATH" CI=true make test-shard SHARD=${{ matrix.shard }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with: {name: "logs-${{ matrix.shard }}", path: .testbed/suites, include-hidden-files: true}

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
