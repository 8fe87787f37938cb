"""Test PostgreSQL's parameters on each member, before they reach the dynamic configuration.

Patroni checks only names, types and ranges. With any other mistake, a member would fail to start at
its next restart.
"""

from collections.abc import Mapping
from io import StringIO
from typing import Any

from pyinfra import host, state
from pyinfra.api.exceptions import ConnectError

from pgha.agents.findings.memory import shortage
from pgha.facts.parameters import TemporaryInstance, start_script
from pgha.facts.postgresql import ExistingNeeds
from pgha.model.cluster import Node
from pgha.model.deploy import record
from pgha.model.deploy.record import Record
from pgha.model.errors import ClusterError
from pgha.model.postgres import access, member_config, patroni_config
from pgha.model.postgres.patroni_config import dynamic_configuration, new_parameters
from pgha.model.postgres.requirements import require_for_data
from pgha.model.systems import extensions
from pgha.model.tls import CA_FILE, ServiceIdentity
from pgha.operations import operation, run
from pgha.operations.util.reading import read, read_if_up
from pgha.operations.util.run_state import per_run

_tested = per_run(set[str])
"""The hosts whose parameters need no further test in this run."""


def refuse_invalid(node: Node, live: Mapping[str, Any], applied: Record) -> None:
    """Refuse parameters and access rules with which PostgreSQL would not start (ClusterError).

    Each host tests itself. The first one also tests members outside this run, which get the same
    parameters.

    + live: the dynamic configuration that Patroni on this host has applied
    + applied: what the last deploy has applied to this host
    """
    old = live.get("postgresql", {}).get("parameters", {})
    complete = new_parameters(live, dynamic_configuration(node.cluster))
    settings = node.cluster.postgresql
    has_new_packages = {*settings.packages} - {*applied.settings.get("postgresql_packages", ())}
    installed = {} if has_new_packages else settings.parameters
    new = extensions.without_new_libraries(complete, old, installed)
    if not new and _has_new_rules(node, applied):
        new = dict(old)
    if new:
        if not require_start(node, node.name, new):
            return  # `test` follows when PostgreSQL is installed
        _require_for_data(node, node.name, old, new)
        if run.first_of(node.cluster.postgres_members):
            active = run.active_hosts()
            for member in node.cluster.promotable_members:
                if member.name not in active:
                    require_start(node, member.name, new)
                    _require_for_data(node, member.name, old, new)
    if complete in ({}, new):
        _tested().add(node.name)


@operation("Test PostgreSQL's parameters")
def test(node: Node) -> None:
    """Test the parameters on a host that lacked PostgreSQL or a library when this run began."""
    if node.name in _tested() or not state.is_executing:
        host.noop("already tested")
        return
    parameters = patroni_config.parameters(node.cluster)
    if not require_start(node, node.name, parameters):
        raise ClusterError(
            f"PostgreSQL is not installed on {node.name}", 'Include the phase "packages", too.'
        )
    host.noop("PostgreSQL starts with these parameters")


def _has_new_rules(node: Node, applied: Record) -> bool:
    wanted = record.settings(node.cluster)
    names = ("postgresql_access_rules", "postgresql_ldap")
    return any(applied.settings.get(name) != wanted[name] for name in names)


def require_start(
    node: Node, name: str, parameters: Mapping[str, Any], has_rules: bool = True
) -> bool:
    """Raise ClusterError if PostgreSQL does not start on the host `name`.

    Returns False if PostgreSQL is not installed there, or if the host is unreachable.

    + has_rules: also test pg_hba.conf
    """
    bin_dir, port = node.platform.postgresql_bin, node.cluster.postgresql.port
    if "ssl_ca_file" in parameters:  # a later phase writes the file with the CAs of two sites
        parameters = {**parameters, "ssl_ca_file": CA_FILE}
    # The file with the company's certificate may not exist yet either.
    if "ssl_cert_file" in parameters:
        own = ServiceIdentity("postgres", name)
        parameters = {**parameters, "ssl_cert_file": own.certificate, "ssl_key_file": own.key}
    if name == node.name:
        parameters = {**parameters, **member_config.parameters(node)}
    script = start_script(
        bin_dir, port, parameters, access.pg_hba(node.cluster) if has_rules else ()
    )
    stdin = StringIO(script)
    start = read_if_up(TemporaryInstance, name, fresh=True, bin_dir=bin_dir, _stdin=stdin)
    if start is None:
        return False
    if error := start["error"]:
        raise ClusterError(
            f"PostgreSQL on {name} does not start with the new parameters: {error.problem}",
            f"{error.hint} Correct postgresql_parameters.".strip(),
        )
    if start["rule"]:
        raise ClusterError(
            f"pg_hba.conf would contain an error: {start['rule']}",
            "Correct postgresql_access_rules or postgresql_ldap.",
        )
    huge_pages = str(parameters.get("huge_pages", "try"))
    if found := shortage(name, start["host"], start["memory_mib"], start["huge_pages"], huge_pages):
        raise ClusterError(*found)
    return True


def _require_for_data(
    node: Node, name: str, old: Mapping[str, Any], new: Mapping[str, Any]
) -> None:
    """Raise ClusterError if the data on the host `name` needs the old value of a parameter."""
    try:
        needs = read(ExistingNeeds, name, **node.server)
    except ConnectError:
        return
    if needs:
        require_for_data(name, new, needs)
    # Without an answer, PostgreSQL may be down because of a parameter that this run corrects.
    elif old.get("wal_level") == "logical" != new["wal_level"]:
        raise ClusterError(
            f"cannot lower wal_level: could not read the replication slots of {name}",
            'Keep it with "wal_level": "logical" in postgresql_parameters until PostgreSQL runs.',
            hosts=[name],
        )
