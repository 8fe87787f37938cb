# The commands that README.md names. `make demo` and `make test` need make and Python 3.11. As root on
# Debian, they install and start everything else. Otherwise, they name what is missing.

PYTHON ?= python3
BIN := .venv/bin

# Container images often set this. Each of the tests' many processes would compile all modules again.
unexport PYTHONDONTWRITEBYTECODE

# What the test hosts run: debian13, debian13-pg17, forky, forky-pg19, el8, el9, or an image such as
# rockylinux:9.
ifdef BASE_IMAGE
export PGHA_BASE = $(BASE_IMAGE)
endif

RESULTS := .testbed/results
MAKEFLAGS += --no-print-directory

# $(1): what this machine needs, of those in tests/testbed/machine.py
define require
	@$(PYTHON) -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null \
	    || { echo "$(PYTHON) is missing, or older than 3.11"; \
	         echo "    HINT: Run apt-get install python3-venv as root, or name another one: make PYTHON=python3.12"; exit 1; }
	@$(PYTHON) -m tests.testbed.machine $(1)
endef

.DEFAULT_GOAL := help
.PHONY: $(shell sed -n 's/^\([a-z0-9 -]*\):.*/\1/p' Makefile)

##: Daily work. Times are for two cores; those with ~ are estimates.

demo:  ## 6 min: deploy a cluster on six containers and check it
	$(call require,venv ssh docker)
	@$(MAKE) -j2 image setup
	@$(BIN)/python -m tests.testbed.demo

test:  ## 10 min: run lint, the quick tests, and a deploy with a failover on containers
	$(call require,venv git ssh ps openssl promtool docker)
	@rm -rf $(RESULTS)
	@$(MAKE) -j2 image lint
	@$(MAKE) -j1 unit journey; status=$$?; $(BIN)/python -m tests.summary $(RESULTS); exit $$status

lint: .venv/ready docs  ## 1 min: check style, types, words and links; seconds from the second run on
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	$(BIN)/mypy .
	$(BIN)/codespell

# These modules run alone: they import parts of pyinfra that replace Python's threads, and pytest-xdist
# does not work without them. A marker would not help, since pytest imports a module to read it.
FACT_TESTS := tests/facts/test_facts.py tests/facts/test_preflight_facts.py tests/operations/test_site_folders.py
WITHOUT_HOSTS := $(addprefix --ignore=,tests/e2e $(FACT_TESTS))

unit: .venv/ready $(BIN)/promtool  ## 2 min: run the quick tests, which need no hosts
	$(BIN)/pytest -q --junitxml=$(RESULTS)/facts.xml $(FACT_TESTS)
	$(BIN)/pytest -q --junitxml=$(RESULTS)/quick.xml -m "not slow" -n auto $(WITHOUT_HOSTS)

##: Before a change lands, and before a release

test-rest: unit-slow short  ## 50 min: run what must also pass before a change lands: the next two

# Many of these tests wait for PostgreSQL or pgBackRest, so there is one more worker than cores. They take
# from milliseconds to a minute, so an idle worker takes over tests from the others.
unit-slow: .venv/ready $(BIN)/promtool $(BIN)/prometheus-alertmanager  ## 30 min: run the other tests that need no hosts; PGHA_THIRD=1 runs a third
	$(BIN)/pytest -q -m slow -n $$(($$(nproc) + 1)) --dist worksteal $(WITHOUT_HOSTS)

# These use a testbed of their own, so a running demo is not affected.
journey short e2e test-long test-backup test-bucket test-alerts test-lifecycle test-sites test-vm \
    test-import test-adopt test-shapes test-faults test-random test-baseline test-upgrades debian-smoke \
    pg19-smoke el-smoke test-el8 test-el9 test-el10 outputs: export PGHA_TESTBED = pgha-test

# $(1): the arguments of pytest. The Docker engine and the image are ready before the first test, whose
# deadline they would exceed. After a failure the containers stay for inspection.
HOSTS := --hardened
define on_containers
	$(BIN)/python -m tests.testbed build $(HOSTS)
	@$(BIN)/pytest -v --tb=short --durations=30 $(1) || { status=$$?; \
	    echo "the containers $$PGHA_TESTBED-* are kept for inspection"; exit $$status; }
	@$(BIN)/python -m tests.testbed down >/dev/null
endef

define run_suites
	$(BIN)/python -m tests.testbed build --hardened
	@$(BIN)/python -m tests.suites $(1)
	@PGHA_TESTBED=$${PGHA_TESTBED:-pgha-test} $(BIN)/python -m tests.testbed down >/dev/null
endef

short: .venv/ready  ## 20 min: take one short way through every procedure, on containers
	$(call on_containers,-m "not journey" --exitfirst tests/e2e/short)

test-shard: .venv/ready $(BIN)/promtool  ## 25 min: run the suites that CI runs next, or SHARD=shard-3
	$(call run_suites,$(or $(SHARD),next))

test-all: lint unit unit-slow  ## 19 h: run every suite, or some: SUITES="sites el8"; it can be resumed
	$(call run_suites,$(SUITES))

test-table: .venv/ready  ## seconds: print the last result of each suite of test-all, with its commit
	@$(BIN)/python -m tests.suites --table

##: One area

journey: HOSTS :=
journey: .venv/ready  ## 5 min: deploy, check, fail over and undo an accident: the last part of `make test`
	$(call on_containers,-m journey --junitxml=$(RESULTS)/journey.xml --exitfirst tests/e2e/short)

test-oracle: .venv/ready  ## ~50 min: undo generated accidents, and those in PostgreSQL's regression database
	$(BIN)/pytest -q -rP -n auto --cases=$(or $(PGHA_CASES),2000) --tables="$${PGHA_TABLES:-.}" tests/oracle

test-matrix: .venv/ready  ## 9 min: run every command in every state of a simulated cluster
	$(BIN)/pytest -q -n auto --matrix=whole tests/day2/test_matrix.py

e2e: .venv/ready  ## ~1 h: run the quicker tests of each component on containers
	$(call on_containers,-m "not long" --ignore tests/e2e/short tests/e2e)

test-long: .venv/ready  ## over 5 h: run the long tests that belong to no area, also the virtual machine
	$(call on_containers,-m "long and not (backup or alerts or lifecycle or adopt or importing)" tests/e2e/test_*.py)

test-backup: .venv/ready  ## 2 h: run all tests of backups and restores on 1.1 GB of data
	$(call on_containers,-m backup --scale=$(or $(PGHA_SCALE),75) tests/e2e)

test-bucket: .venv/ready  ## 1 h: back up to MinIO, SeaweedFS and Azurite; needs micromamba and npm
	$(call on_containers,--exitfirst -rP tests/e2e/bucket)

test-alerts: .venv/ready $(BIN)/promtool  ## 1 h: inject the fault of each alert, and see it arrive
	$(call on_containers,-m alerts tests/e2e)

test-lifecycle: .venv/ready  ## 50 min: grow a cluster from one host to five, shrink it and destroy it
	$(call on_containers,-m lifecycle --exitfirst tests/e2e)

test-sites: .venv/ready  ## 90 min: add a second site, change between both, and lose one
	$(call on_containers,--exitfirst -rP tests/e2e/sites)

test-vm: .venv/ready  ## 50 min: reboot, reset and disturb a member on a virtual machine
	$(call on_containers,-rP tests/e2e/test_vm.py)

test-import: .venv/ready  ## 20 min: import a database under load, and take the way back
	$(call on_containers,-m importing -rP tests/e2e)

test-adopt: .venv/ready  ## 45 min: adopt a standalone server and a Patroni cluster under load, and undo it
	$(call on_containers,-m adopt -rP tests/e2e)

test-shapes: .venv/ready  ## 25 min: test dedicated replicas, zones, disks, certificates, CI and PostgreSQL 15
	$(BIN)/python -m tests.testbed build --hardened --base debian13-pg15
	$(call on_containers,--exitfirst tests/e2e/shapes)

test-upgrades: .venv/ready  ## 90 min: upgrade packages, PostgreSQL and the operating system under load
	$(call on_containers,tests/e2e/upgrades)

test-faults: .venv/ready  ## 2 h: inject every fault twice under load, or some: FAULTS="a b"
	$(call on_containers,--faults=every --only="$(FAULTS)" --patroni=$(PATRONI) tests/e2e/test_faults.py)

# $(1): the default number of rounds
rounds = --seed=$(SEED) --rounds=$(or $(ROUNDS),$(PGHA_ROUNDS),$(1)) --round="$(ROUND)" --release=$(RELEASE)

test-random: .venv/ready  ## ~70 min: combine faults at random: SEED=7 ROUNDS=200, or ROUND=17
	$(call on_containers,$(call rounds,30) tests/e2e/test_random.py)

test-baseline: .venv/ready  ## ~80 min: compare pgha with Patroni alone under quiet defects; the same options
	$(call on_containers,$(call rounds,40) -rP tests/e2e/test_baseline.py)

##: Other systems

debian-smoke: export PGHA_BASE = debian13-pg17
pg19-smoke: export PGHA_BASE = forky-pg19
debian-smoke pg19-smoke: .venv/ready  ## ~20 min: deploy, fail over and restore Debian 13's PostgreSQL 17, or 19
	$(call on_containers,-m "smoke or debian_smoke" tests/e2e)

# tests/testbed/el/README.md says what these hosts, Debian that behaves like Enterprise Linux, can show
# and what they cannot.
el-smoke: export PGHA_BASE = el8
el-smoke: .venv/ready  ## ~12 min: deploy twice and check, on emulated Enterprise Linux 8
	$(call on_containers,-m smoke tests/e2e)

test-el8 test-el9 test-el10: export PGHA_BASE = $(@:test-%=%)
test-el8 test-el9 test-el10: .venv/ready  ## ~40 min: deploy, fail over, back up and restore on that emulated release
	$(call on_containers,-m el tests/e2e)

test-el: test-el8 test-el9 test-el10  ## ~2 h: all three

acceptance: .venv/ready  ## 10 min: test pgha on your empty hosts, and write a report: INVENTORY=folder
	@$(BIN)/python -m tests.acceptance "$(INVENTORY)" "$(CONFIRM)"

test-vagrant: .venv/ready  ## 10 min: the same on the hosts of the Vagrantfile: BOX=rockylinux/9, or BOX=docker
	@$(BIN)/python -m tests.acceptance.vagrant

##: Measurements, for the manual

bench: .venv/ready  ## 2 h: commands beside their alternatives, on a large cluster, and at ten times the size
	$(BIN)/python -m tests.bench.deploy
	$(MAKE) bench-rules bench-pools bench-stack bench-sizes

bench-sizes: .venv/ready  ## ~30 min, as root: refused rows, accidents, a long journal, and features at ten times their size
	$(BIN)/python -m tests.bench.lost_rows
	$(BIN)/python -m tests.bench.short_period
	$(BIN)/python -m tests.bench.why
	$(BIN)/python -m tests.bench.tenfold

bench-failover: .venv/ready  ## ~4 h: failovers, 20 of each kind
	$(BIN)/python -m tests.bench.failover --no-fault 30
	$(BIN)/python -m tests.bench.failover

bench-pools bench-rules bench-bucket bench-accidents bench-upgrade: export PGHA_TESTBED = pgha-bench
bench-cancels:  ## ~10 min: how long a cancel request can reach a commit that waits
bench-backup:  ## ~1 h: backups and restores
bench-rules:  ## ~30 min: reloads and deploys with 100 and 1,000 access rules
bench-pools:  ## ~5 min: the cost of the reset after each pooled transaction
bench-stack:  ## ~10 min: pools beside 20 and 100 databases, and CPU time beside the usual stack
bench-bucket:  ## ~20 min: backups, restores and archiving with a bucket
bench-accidents:  ## ~1 h: the search for accidents in 1 and 10 GB of WAL
bench-upgrade:  ## ~2 h: upgrades with 1 and 10 GB of data
bench-cancels bench-backup bench-pools bench-stack bench-rules bench-bucket bench-accidents bench-upgrade: .venv/ready
	$(BIN)/python -m tests.bench.$(@:bench-%=%)

##: The manual

docs: .venv/ready  ## seconds: write it as a site to site/, and check its links
	$(BIN)/zensical build --strict --clean

reference: .venv/ready  ## seconds: write the pages of commands, settings, checks, alerts and systems from the code
	$(BIN)/python -m pgha.model.settings.reference
	$(BIN)/python -m pgha.model.systems.platforms_page
	$(BIN)/python -m tests.reference

outputs: .venv/ready  ## over 2 h: run the commands of the task pages, and write their output into the pages
	$(call on_containers,--write $(shell grep -rlE 'outputs[.](follow|write)' --include='test_*.py' tests/e2e))

screenshots: .venv/ready  ## ~2 min: take the pictures of the live page, after `make demo`
	$(BIN)/python -m tests.testbed.screenshots

recording: .venv/ready  ## ~2 min: record a killed primary as an animated picture, after `make demo`
	$(BIN)/python -m tests.testbed.recording

##: This checkout

help:  ## seconds: show this list
	@awk -F ':.*## ' '/^##: / { print gap substr($$0, 5); gap = "\n" } /^[a-z].*## / { \
	    n = split($$1, names, " "); at = index($$2, ": "); for (i = 1; i <= n; i++) \
	    printf "  %-16s %-9s %s\n", names[i], substr($$2, 1, at - 1), substr($$2, at + 2) }' Makefile

setup: .venv/ready  ## 1 min: create .venv with the command pgha and everything else that this project needs
	@:

image:  ## 2 min: build the image of the demo's hosts
	@$(PYTHON) -m tests.testbed build

cluster: .venv/ready  ## seconds: create clusters/NAME with an inventory and settings: make cluster NAME=shop
	@echo "$(NAME)" | grep -qE '^[a-z][a-z0-9-]{0,49}$$' \
	    || { echo "NAME must be lower-case letters, digits and dashes, starting with a letter"; \
	         echo "    HINT: Run make cluster NAME=shop."; exit 1; }
	@$(BIN)/pgha new clusters/$(NAME) </dev/null
	@echo "Edit both, then run: .venv/bin/pyinfra clusters/$(NAME)/inventory.py deploy.py"

clean:  ## seconds: remove the test containers, networks and images
	$(PYTHON) -m tests.testbed clean

lock: .venv/ready  ## seconds: pin the newest versions that pyproject.toml allows, for every Python and platform
	$(BIN)/pip install -q uv
	$(BIN)/uv pip compile --quiet --no-config --universal --python-version 3.11 --generate-hashes \
	    --no-header --no-annotate --upgrade --group dev -o requirements-dev.lock pyproject.toml

# Unpack the first of the packages $(1) that exists, and stay in its temporary folder. An installation would
# start a server. If the machine's lists of packages are missing or old, new ones go there, which needs no root.
download = for package in $(1); do apt-get -qq $(2) download $$package 2>log && break; done
OWN_LISTS := -o Dir::State::Lists="$$PWD" -o Dir::Cache="$$PWD"
unpack = echo "unpacking $(@F)" && folder=$$(mktemp -d) && trap 'rm -rf $$folder' EXIT && cd $$folder && \
    { $(call download,$(1),) || { apt-get -qq $(OWN_LISTS) update; $(call download,$(1),$(OWN_LISTS)); }; } && \
    dpkg -x ./*.deb .

# promtool tests the alerts. Before Debian 13, it is part of the package prometheus.
$(BIN)/promtool: .venv/ready
	@if [ -x $@ ]; then :; elif command -v promtool >/dev/null; then ln -sf "$$(command -v promtool)" $@; else \
	    $(call unpack,promtool prometheus) && mv usr/bin/promtool "$(CURDIR)/$@"; fi \
	    || { echo "promtool is missing"; echo "    HINT: Install Prometheus."; exit 1; }

# Alertmanager tests what is delivered. Debian's program has the path of its templates built in. A relative
# one of the same length lets it run in .venv.
$(BIN)/prometheus-alertmanager: .venv/ready
	@if [ -x $@ ]; then :; elif command -v alertmanager >/dev/null; then ln -sf "$$(command -v alertmanager)" $@; else \
	    $(call unpack,$(@F)) && LC_ALL=C sed -i 's|/usr/share/prometheus/|.////share/prometheus/|g' usr/bin/$(@F) && \
	    cp -r usr/share "$(CURDIR)/.venv/" && mv usr/bin/$(@F) "$(CURDIR)/$@"; fi \
	    || { echo "Alertmanager is missing"; echo "    HINT: Install it."; exit 1; }

# The last two let the test hosts' inventory work from any folder.
LINKED := pgha pyinfra_pgha inventories tests

# After an interruption, pip would take a package that is half there for a complete one.
.venv/ready: requirements-dev.lock Makefile
	$(call require,venv)
	@echo "creating .venv from requirements-dev.lock"
	@if [ -e .venv/unfinished ]; then rm -rf .venv; fi; mkdir -p .venv; touch .venv/unfinished
	@$(PYTHON) -m venv .venv
	@$(BIN)/pip install -q --disable-pip-version-check --require-hashes -r requirements-dev.lock
	@printf '#!/bin/sh\nexec "%s/python" -Pm pgha "$$@"\n' "$(CURDIR)/$(BIN)" >$(BIN)/pgha
	@chmod +x $(BIN)/pgha
	@cd .venv/lib/python*/site-packages && ln -sf $(LINKED:%="$(CURDIR)/%") .
	@rm .venv/unfinished && touch $@
