"""How much WAL a member needs before the gate counts it."""

import pytest

from agents.common import origin

START = "START WAL LOCATION: 1/3000028 (file 000000010000000100000003)\n"
RESTORED = f"{START}LABEL: pgBackRest backup started at 2026-03-01\n"


@pytest.mark.parametrize(
    ("label", "stored", "goal"),
    [
        ("", "1/5000000\n", 0),
        (f"{START}LABEL: pg_basebackup base backup\n", "1/5000000\n", 0),
        (f"{START}BACKUP METHOD: pg_rewind\n", "1/5000000\n", 0),
        (RESTORED, "1/5000000\n", 0x105000000),
        (RESTORED, "", None),
        (RESTORED, "\0\0\0", None),
        (RESTORED, "0/F000000\n", None),  # the backup has brought it along
    ],
)
def test_the_goal(label, stored, goal):
    assert origin.goal(label, stored) == goal
