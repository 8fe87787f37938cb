"""The animated picture on the front page."""

from xml.etree import ElementTree

import pytest

from tests.testbed.recording import picture, shorten


def test_long_waits_are_shortened() -> None:
    lines = [(0.0, "a"), (1.0, "b"), (201.0, "c"), (202.0, "d")]
    shortened = shorten(lines, 10.0)
    assert [text for _, text in shortened] == ["0:00  a", "0:01  b", "3:21  c", "3:22  d"]
    gaps = [gap for gap, _ in shortened]
    assert gaps[0] == gaps[2] == 1.0
    assert sum(gaps) == pytest.approx(10.0, rel=0.15)


def test_the_picture_shows_each_line() -> None:
    root = ElementTree.fromstring(picture([(1.0, "0:00  a < b & c"), (2.0, "0:01  d")]))  # noqa: S314
    svg = "{http://www.w3.org/2000/svg}"
    assert [text.text for text in root.iter(f"{svg}text")] == ["0:00  a < b & c", "0:01  d"]
    times = [animation.attrib["keyTimes"] for animation in root.iter(f"{svg}animate")]
    assert times == ["0;0.0000", "0;0.1250"]
