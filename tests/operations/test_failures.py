"""An error gets the output of its own hosts, whatever its words are."""

import logging
from collections.abc import Iterator

import pytest
from pyinfra.api import Config, Inventory, State
from pyinfra.api.exceptions import DeployError
from pyinfra.context import ctx_inventory, ctx_state

from pgha.model.errors import ClusterError
from pgha.operations.internals.log import LastErrors
from pgha.operations.util import failures
from pgha.operations.util.errors import original, report_errors


@pytest.fixture(autouse=True)
def failed_reads() -> Iterator[None]:
    hosts = Inventory((["node1", "node10"], {}))

    def log(level: int) -> None:
        for each in hosts:
            text = f"[{each.name}] sudo has failed on {each.name}"
            LastErrors().emit(logging.makeLogRecord({"msg": text, "levelno": level}))

    with ctx_state.use(State(hosts, Config())), ctx_inventory.use(hosts):
        log(logging.ERROR)
        yield
        log(logging.INFO)


def test_a_host_whose_name_begins_alike_is_left_out():
    error = failures.explained(ClusterError("could not read node10", "Log in.", hosts=["node10"]))
    assert str(error) == "could not read node10\n    sudo has failed on node10\n    HINT: Log in."


def test_a_refusal_stays_as_it_is_although_it_names_a_host():
    error = ClusterError("node1 is the primary", "Switch over.")
    assert failures.explained(error) is error


def test_an_error_survives_its_way_through_pyinfra():
    error = ClusterError("it has failed", "Try again.", ["HINT: This is of the program."])
    with pytest.raises(DeployError) as raised, report_errors():
        raise error
    assert original(raised.value) is error
