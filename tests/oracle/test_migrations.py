"""Whatever makes another session wait, or fails, is in the report of `pgha try`.

A run judges a third of the cases, each in one variant. --sample=all judges all in all variants.
"""

import pytest

from tests.e2e.support import sampling
from tests.oracle.migrations import cases, judge
from tests.support import local_copy
from tests.support.local_postgres import needs_postgres, running_server

pytestmark = [pytest.mark.slow, needs_postgres]


@pytest.fixture(scope="module")
def servers():
    """Production, and a copy, which has been through a recovery."""
    options = f"{judge.OPTIONS} {local_copy.OPTIONS}"
    with running_server(options) as production, running_server(options) as copy:
        for server in (production, copy):
            judge.install(server)
        copy.crash()
        yield production, copy


@pytest.fixture(scope="module")
def all_cases(servers):
    return cases.read(int((servers[0].data / "PG_VERSION").read_text()))


def test_each_command_of_the_reference_has_a_case_or_a_reason(servers, all_cases):
    assert [*cases.uncovered(servers[0].sql("\\h *"), all_cases)] == []


def is_for(case, variant):
    """Only the table orders differs between the variants of one database."""
    has_variants = any(name in case.text for name in ("orders", "items", "recent", "by_"))
    variants = [*judge.VARIANTS] if has_variants else ["plain", "second"]
    return variant in sampling.one_of(variants, case.text)


@pytest.mark.parametrize("variant", judge.VARIANTS)
def test_the_report_has_what_waits_or_fails(servers, all_cases, variant):
    production, copy = (judge.Scene(server, variant) for server in servers)
    chosen = sampling.sample([case.text for case in all_cases if is_for(case, variant)])
    outcomes, together, mistakes = {}, [], []
    for case in (case for case in all_cases if case.text in chosen):
        outcome = production.outcome(case)
        if variant == "plain" and bool(outcome.error) != case.fails:
            mistakes.append(f"{case.text}: {outcome.error}")
        if outcome.error or outcome.waits:
            outcomes[outcome.case] = outcome
            together += [] if production.is_changed else [case]
    assert outcomes
    # One run for many cases is quick, but it mixes up the rows that they have locked.
    for case, report in zip(together, copy.reports(together)[1], strict=True):
        if not judge.omission(outcomes[case], report, with_rows=False):
            del outcomes[case]
    for case, outcome in outcomes.items():
        if omission := judge.omission(outcome, copy.reports([case])[0]):
            mistakes.append(f"{case.text}: {omission}")
    assert not mistakes, "\n".join(mistakes)
