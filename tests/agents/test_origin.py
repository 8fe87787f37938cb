"""How much WAL a member needs before the gate counts it."""

import pytest

from pgha.agents.common import origin

START = "START WAL LOCATION: 1/3000028 (file 000000010000000100000003)\n"
RESTORED = f"{START}LABEL: pgBackRest backup started at 2026-03-01\n"
COPIED = f"{START}BACKUP FROM: {{}}\nSTART TIME: {{}}\nLABEL: pg_basebackup base backup\n"
OF_A_REPLICA = COPIED.format("standby", "03:00")


@pytest.mark.parametrize(
    ("label", "stored", "goal"),
    [
        ("", "1/5000000\n", (0, 0)),
        (COPIED.format("primary", "03:00"), "1/5000000\n", (0, 0)),
        (f"{START}BACKUP METHOD: pg_rewind\nBACKUP FROM: standby\n", "1/5000000\n", (0, 0)),
        (RESTORED, "1/5000000 3\n", (3, 0x105000000)),
        (RESTORED, "1/5000000\n", (0, 0x105000000)),  # of version 0.5
        (RESTORED, "", None),
        (RESTORED, "\0\0\0", None),
        (RESTORED, "0/F000000\n", None),  # the backup has brought it along
        (OF_A_REPLICA, "", None),
        (OF_A_REPLICA, "1/5000000 3\n", None),  # the goal of that replica
        (OF_A_REPLICA, "1/5000000 3\n" + COPIED.format("standby", "02:59"), None),
    ],
)
def test_the_goal(label, stored, goal):
    assert origin.goal(label, stored) == goal


@pytest.mark.parametrize("label", [RESTORED, OF_A_REPLICA])
def test_a_goal_that_the_service_has_stored_is_known(label, tmp_path):
    (tmp_path / origin.LABEL).write_text(label)
    origin.store_goal(tmp_path, 3, 0x105000000)
    assert origin.goal_of(tmp_path) == (3, 0x105000000)


@pytest.mark.parametrize(
    ("stored", "end", "is_reached"),
    [
        ("1/5000000 3", (3, 0x105000000), True),
        ("1/5000000 3", (2, 0x106000000), False),  # it has replayed abandoned WAL
        ("1/5000000 3", (4, 0x104000000), False),
        ("1/5000000", (3, 0x104000000), False),
        ("1/5000000", (3, 0x105000000), True),
    ],
)
def test_a_member_needs_the_timeline_and_the_position(stored, end, is_reached):
    goal = origin.goal(RESTORED, stored)
    assert goal
    assert goal.is_reached(*end) == is_reached
