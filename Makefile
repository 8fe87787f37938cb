# The commands that README.md names. `make demo` and `make test` need git, make and Python 3.11; they
# install and start everything else.

PYTHON ?= python3
BIN := .venv/bin

# Container images often set this. Each of the tests' many processes would compile all modules again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: help setup cluster demo docs test lint unit unit-slow test-oracle test-matrix short e2e test-long test-backup test-alerts test-faults test-random test-baseline \
    test-bucket test-upgrades test-lifecycle test-sites test-vm test-import test-adopt test-shapes el-smoke debian-smoke pg19-smoke \
    test-el test-el8 test-el9 test-el10 test-all test-shard acceptance test-vagrant \
    bench bench-accidents bench-failover bench-cancels bench-backup bench-bucket bench-pools bench-upgrade reference outputs screenshots recording clean lock

# What the test hosts run: debian13, debian13-pg17, forky, forky-pg19, el8, el9, or an image such as
# rockylinux:9.
ifdef BASE_IMAGE
export PGHA_BASE = $(BASE_IMAGE)
endif

help:  ## show this list
	@grep -hE '^[a-z0-9-]+:.*## ' $(MAKEFILE_LIST) | sed -E 's/^([a-z0-9-]+):.*## /\1\t/' | expand -t 16

setup: .venv/ready  ## create .venv with the command pgha and everything else that this project needs

cluster: .venv/ready  ## create clusters/NAME with an inventory and settings: make cluster NAME=shop
	@echo "$(NAME)" | grep -qE '^[a-z][a-z0-9-]{0,49}$$' \
	    || { echo "NAME must be lower-case letters, digits and dashes, starting with a letter"; \
	         echo "    HINT: Run make cluster NAME=shop."; exit 1; }
	@$(BIN)/python pgha_cli new clusters/$(NAME) </dev/null
	@echo "Edit both, then run: .venv/bin/pyinfra clusters/$(NAME)/inventory.py deploy.py"

demo: .venv/ready  ## deploy a cluster on six containers and check it (about six minutes)
	@$(BIN)/python -m tests.testbed.demo

test: lint unit unit-slow short  ## run what must pass before a change lands (about half an hour)

lint: .venv/ready docs  ## check style, types, words and links
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy .
	$(BIN)/codespell

docs: .venv/ready  ## write the documentation as a site to site/, and check its links
	$(BIN)/zensical build --strict --clean

# These tests run alone: they import parts of pyinfra that replace Python's threads, and
# pytest-xdist does not work without them.
FACT_TESTS := tests/facts/test_facts.py tests/facts/test_preflight_facts.py \
    tests/operations/test_site_folders.py

# These search through many cases, or have other programs check the generated files.
SLOW_TESTS := $(patsubst %,tests/%.py,day2/test_deploy day2/test_interruptions day2/test_matrix day2/test_previews \
    agents/test_accidents agents/test_defects agents/test_failover_model oracle/test_generated oracle/test_reviewed \
    pgha/postgres/test_real_logins pgha_cli/test_cluster_folder templates/test_adopt_script templates/test_alerts \
    day2/test_ca_rotation_run day2/test_procedures facts/test_as_owner pgha/procedures/test_migration \
    templates/test_restore_script templates/test_shell)

unit: .venv/ready $(BIN)/promtool  ## run the quick tests that need no hosts (90 seconds)
	$(BIN)/pytest -q $(FACT_TESTS)
	$(BIN)/pytest -q -n auto $(patsubst %,--ignore=%,tests/e2e $(FACT_TESTS) $(SLOW_TESTS))

unit-slow: .venv/ready $(BIN)/promtool  ## run the other tests that need no hosts (four minutes)
	$(BIN)/pytest -q -n auto $(SLOW_TESTS)

test-oracle: export PGHA_CASES ?= 2000
test-oracle: export PGHA_TABLES ?= .
test-oracle: .venv/ready  ## undo generated accidents, and those in PostgreSQL's regression database (half an hour)
	$(BIN)/pytest -q -rP -n auto tests/oracle

test-matrix: .venv/ready  ## run every command in every state of a simulated cluster (five minutes)
	PGHA_MATRIX=whole $(BIN)/pytest -q -n auto tests/day2/test_matrix.py

# $(1): the tests to run. They use a testbed of their own, so a running demo is not affected. The Docker
# engine and the image are ready before the first test, whose deadline they would exceed. After a
# failure the containers stay for inspection.
define on_containers
	$(BIN)/python -m tests.testbed build --hardened
	@$(BIN)/pytest -v --tb=short --durations=30 $(1) || { status=$$?; \
	    echo "the containers $$PGHA_TESTBED-* are kept for inspection"; exit $$status; }
	@$(BIN)/python -m tests.testbed down >/dev/null
endef

BACKUP_TESTS := $(patsubst %,tests/e2e/test_%.py,accidents backup backup_access backup_tls backup_faults \
    clone lost put_back repositories restore restore_subscriber restore_table restore_test)
ADOPT_TESTS := tests/e2e/test_adopt.py tests/e2e/test_adopt_patroni.py
MOVE_TESTS := tests/e2e/test_import.py $(ADOPT_TESTS)
ALERT_TESTS := $(patsubst %,tests/e2e/test_%.py,monitoring alerts lasting_faults applications damage)
LIFECYCLE_TESTS := tests/e2e/test_lifecycle.py tests/e2e/test_lifecycle_end.py

short: export PGHA_TESTBED = pgha-test
short: .venv/ready  ## deploy containers, and take one short way through every procedure
	$(call on_containers,--exitfirst tests/e2e/short)

e2e: export PGHA_TESTBED = pgha-test
e2e: .venv/ready  ## run the quick tests of each component in containers
	$(call on_containers,-m "e2e and not long" --ignore tests/e2e/short tests/e2e)

test-long: export PGHA_TESTBED = pgha-test
test-long: .venv/ready  ## run the slower tests: changed settings, CA rotation, databases, drivers
	$(call on_containers,-m "e2e and long" $(filter-out $(BACKUP_TESTS) $(ALERT_TESTS) $(LIFECYCLE_TESTS) $(MOVE_TESTS),\
	    $(wildcard tests/e2e/test_*.py)))

test-backup: export PGHA_TESTBED = pgha-test
test-backup: export PGHA_SCALE = 75
test-backup: .venv/ready  ## run all tests of backups and restores on 1.1 GB of data (over an hour)
	$(call on_containers,-m e2e $(BACKUP_TESTS))

test-bucket: export PGHA_TESTBED = pgha-test
test-bucket: .venv/ready  ## back up to MinIO, SeaweedFS and Azurite (needs micromamba and npm)
	$(call on_containers,--exitfirst -rP tests/e2e/bucket)

test-alerts: export PGHA_TESTBED = pgha-test
test-alerts: .venv/ready  ## inject the fault of each alert, and see it arrive (about an hour)
	$(call on_containers,-m e2e $(ALERT_TESTS))

test-lifecycle: export PGHA_TESTBED = pgha-test
test-lifecycle: .venv/ready  ## grow a cluster from one host to five, shrink it and destroy it (40 minutes)
	$(call on_containers,--exitfirst $(LIFECYCLE_TESTS))

test-sites: export PGHA_TESTBED = pgha-test
test-sites: .venv/ready  ## add a second site, change between both, and lose one (over an hour)
	$(call on_containers,--exitfirst -rP tests/e2e/sites)

test-vm: export PGHA_TESTBED = pgha-test
test-vm: .venv/ready  ## reboot, reset and disturb a member on a virtual machine
	$(call on_containers,-rP tests/e2e/test_vm.py)

test-import: export PGHA_TESTBED = pgha-test
test-import: .venv/ready  ## import a database under load, and take the way back; PGHA_MEGABYTES is its size
	$(call on_containers,-m e2e -rP tests/e2e/test_import.py)

test-adopt: export PGHA_TESTBED = pgha-test
test-adopt: .venv/ready  ## adopt a standalone server and a Patroni cluster under load, and undo it
	$(call on_containers,-m e2e -rP $(ADOPT_TESTS))

test-shapes: export PGHA_TESTBED = pgha-test
test-shapes: .venv/ready  ## test dedicated replicas, zones, disks, certificates, CI and PostgreSQL 15
	$(BIN)/python -m tests.testbed build --hardened --base debian13-pg15
	$(call on_containers,--exitfirst tests/e2e/shapes)

test-faults: export PGHA_FAULTS = every
test-faults: export PGHA_ONLY = $(FAULTS)
test-faults: export PGHA_PATRONI = $(PATRONI)
test-faults: export PGHA_TESTBED = pgha-test
test-faults: .venv/ready  ## inject every fault twice under load, or some: FAULTS="a b" (over an hour)
	$(call on_containers,-m e2e tests/e2e/test_faults.py)

test-random: export PGHA_SEED = $(SEED)
test-random: export PGHA_ROUNDS = $(or $(ROUNDS),30)
test-random: export PGHA_ROUND = $(ROUND)
test-random: export PGHA_RELEASE = $(RELEASE)
test-random: export PGHA_TESTBED = pgha-test
test-random: .venv/ready  ## combine faults at random, a minute per round: SEED=7 ROUNDS=200, or ROUND=17
	$(call on_containers,-m e2e tests/e2e/test_random.py)

test-baseline: export PGHA_SEED = $(SEED)
test-baseline: export PGHA_ROUNDS = $(or $(ROUNDS),40)
test-baseline: export PGHA_ROUND = $(ROUND)
test-baseline: export PGHA_RELEASE = $(RELEASE)
test-baseline: export PGHA_TESTBED = pgha-test
test-baseline: .venv/ready  ## compare pgha with Patroni alone under quiet defects: SEED=7 ROUNDS=200, or ROUND=17
	$(call on_containers,-m e2e -rP tests/e2e/test_baseline.py)

test-upgrades: export PGHA_TESTBED = pgha-test
test-upgrades: .venv/ready  ## upgrade packages, PostgreSQL and the operating system under load (over an hour)
	$(call on_containers,-m e2e tests/e2e/upgrades)

debian-smoke: export PGHA_TESTBED = pgha-test
debian-smoke: export PGHA_BASE = debian13-pg17
debian-smoke: .venv/ready  ## deploy, fail over and restore PostgreSQL 17 with nothing but Debian 13's packages
	$(call on_containers,-m "smoke or debian_smoke" tests/e2e)

pg19-smoke: export PGHA_TESTBED = pgha-test
pg19-smoke: export PGHA_BASE = forky-pg19
pg19-smoke: .venv/ready  ## the same with PostgreSQL 19 from Debian's suite experimental
	$(call on_containers,-m "smoke or debian_smoke" tests/e2e)

# tests/testbed/el/README.md says what these hosts, Debian that behaves like Enterprise Linux, can show
# and what they cannot.
el-smoke: export PGHA_TESTBED = pgha-test
el-smoke: export PGHA_BASE = el8
el-smoke: .venv/ready  ## deploy twice and check, on emulated Enterprise Linux 8
	$(call on_containers,-m smoke tests/e2e)

test-el: test-el8 test-el9 test-el10  ## deploy, fail over, back up and restore on emulated Enterprise Linux 8 to 10

test-el8 test-el9 test-el10: export PGHA_TESTBED = pgha-test
test-el8: export PGHA_BASE = el8
test-el9: export PGHA_BASE = el9
test-el10: export PGHA_BASE = el10
test-el8 test-el9 test-el10: .venv/ready
	$(call on_containers,-m el tests/e2e)

define run_suites
	$(BIN)/python -m tests.testbed build --hardened
	@$(BIN)/python -m tests.suites $(1)
	@PGHA_TESTBED=$${PGHA_TESTBED:-pgha-test} $(BIN)/python -m tests.testbed down >/dev/null
endef

test-all: lint unit unit-slow  ## run every module and system, or some: SUITES="sites el8"; it can be resumed
	$(call run_suites,$(SUITES))

test-shard: .venv/ready $(BIN)/promtool  ## run the suites that CI runs next, or SHARD=shard-3 (half an hour)
	$(call run_suites,$(or $(SHARD),next))

acceptance: .venv/ready  ## test pgha on your empty hosts, and write a report: INVENTORY=folder
	@$(BIN)/python -m tests.acceptance "$(INVENTORY)" "$(CONFIRM)"

test-vagrant: .venv/ready  ## the same on the hosts of the Vagrantfile: BOX=rockylinux/9, or BOX=docker
	@$(BIN)/python -m tests.acceptance.vagrant

bench: .venv/ready  ## measure commands beside the last release, and write docs/figures/deploys.md
	$(BIN)/python -m tests.bench.deploy

bench-failover: .venv/ready  ## measure failovers, 20 of each kind, for docs/failure-modes.md
	$(BIN)/python -m tests.bench.failover --no-fault 30
	$(BIN)/python -m tests.bench.failover

bench-cancels: .venv/ready  ## measure how long a cancel request can reach a commit that waits
	$(BIN)/python -m tests.bench.cancels

bench-backup: .venv/ready  ## measure backups and restores, and write docs/figures/backups.md
	$(BIN)/python -m tests.bench.backup

bench-pools: export PGHA_TESTBED = pgha-bench
bench-pools: .venv/ready  ## measure what it costs to keep pooled connections clean
	$(BIN)/python -m tests.bench.pools

bench-bucket: export PGHA_TESTBED = pgha-bench
bench-bucket: .venv/ready  ## measure backups, restores and archiving with a bucket
	$(BIN)/python -m tests.bench.bucket

bench-accidents: export PGHA_TESTBED = pgha-bench
bench-accidents: .venv/ready  ## measure the search in 1 and 10 GB of WAL, for docs/figures/others.md
	$(BIN)/python -m tests.bench.accidents

bench-upgrade: export PGHA_TESTBED = pgha-bench
bench-upgrade: .venv/ready  ## measure upgrades with 1 and 10 GB of data, for docs/figures/others.md
	$(BIN)/python -m tests.bench.upgrade

reference: .venv/ready  ## write the pages of commands, settings, checks, alerts and systems from the code
	$(BIN)/python -m pgha.settings.reference
	$(BIN)/python -m pgha.systems.platforms_page
	$(BIN)/python -m tests.reference

outputs: export PGHA_TESTBED = pgha-test
outputs: export PGHA_WRITE = 1
outputs: .venv/ready  ## run the commands of the task pages, and write their output into the pages (hours)
	$(call on_containers,$(shell grep -rlE 'outputs[.](follow|write)' --include='test_*.py' tests/e2e))

screenshots: .venv/ready  ## take the pictures of the live page, after `make demo`
	$(BIN)/python -m tests.testbed.screenshots

recording: .venv/ready  ## record a killed primary as an animated picture, after `make demo`
	$(BIN)/python -m tests.testbed.recording

clean:  ## remove the test containers, networks and images
	$(PYTHON) -m tests.testbed clean

# For every supported Python and platform.
LOCK := $(BIN)/uv pip compile --quiet --no-config --universal --python-version 3.11 \
    --generate-hashes --no-header --no-annotate

lock: .venv/ready  ## pin the newest versions that pyproject.toml allows, with hashes
	$(BIN)/pip install -q uv
	$(LOCK) --upgrade --group dev -o requirements-dev.lock pyproject.toml

# promtool tests the alerts. Before Debian 13, it is part of the package prometheus, whose installation
# would start the server. So the package is only unpacked.
GET_PROMTOOL := apt-get -q download promtool 2>/dev/null || apt-get -q download prometheus
$(BIN)/promtool: .venv/ready
	@if [ -x $@ ]; then :; elif command -v promtool >/dev/null; then ln -sf "$$(command -v promtool)" $@; else \
	    folder=$$(mktemp -d) && cd $$folder && chmod 755 . && \
	    { $(GET_PROMTOOL) || { apt-get -q update && { $(GET_PROMTOOL); }; }; } && \
	    dpkg -x ./*.deb . && mv usr/bin/promtool "$(CURDIR)/$@" && rm -rf $$folder; fi \
	    || { echo "promtool is missing"; echo "    HINT: Install Prometheus."; exit 1; }

# Debian has a package of its own for what `venv` needs.
.venv/ready: requirements-dev.lock Makefile
	@echo "creating .venv from requirements-dev.lock"
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' \
	    || { echo "$(PYTHON) is missing, or older than 3.11"; \
	         echo "    HINT: Name a newer one: make PYTHON=python3.12 ..."; exit 1; }
	@$(PYTHON) -c 'import ensurepip, venv' 2>/dev/null \
	    || { [ "$$(id -u)" = 0 ] && apt-get -q update && apt-get -q -y install python3-venv; } \
	    || { echo "Python cannot create a virtual environment"; \
	         echo "    HINT: Install it as root: apt-get install python3-venv"; exit 1; }
	@$(PYTHON) -m venv .venv
	@$(BIN)/pip install -q --disable-pip-version-check --require-hashes -r requirements-dev.lock
	@printf '#!/bin/sh\nexec "%s/python" "%s/pgha_cli" "$$@"\n' "$(CURDIR)/$(BIN)" "$(CURDIR)" >$(BIN)/pgha
	@chmod +x $(BIN)/pgha
	@touch $@
