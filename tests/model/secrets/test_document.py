"""A secrets file as editors save it."""

import pytest

from pgha.model.errors import ClusterError
from pgha.model.secrets.document import load


@pytest.mark.parametrize(
    ("line", "problem"),
    [
        ("\tapp: f4KeZz", "column 1: a tab"),
        ("  app:\tf4KeZz", "column 7: a tab"),
        ("  app:\u00a0f4KeZz", "column 7: the character U+00A0 (no-break space)"),
        ("\u00a0 app: f4KeZz", "column 1: the character U+00A0 (no-break space)"),
        (
            "  app: \u201cf4KeZz\u201d",
            "column 8: the character U+201C (left double quotation mark)",
        ),
        ("  app: 'f4KeZz", "column 8: not valid YAML"),
        ("  app: *f4KeZz", "column 8: not valid YAML"),
        ("app:f4KeZz", "column 1: not valid YAML"),
    ],
)
def test_an_error_has_the_position_and_no_secret(line: str, problem: str) -> None:
    with pytest.raises(ClusterError) as caught:
        load(f"roles:\n{line}\nrewind: f4KeZz\n".encode(), "secrets.yml")
    assert caught.value.problem == f"secrets.yml, line 2, {problem}"


def test_a_control_character_is_refused_without_the_secret() -> None:
    with pytest.raises(ClusterError) as caught:
        load(b"app: f4\x1bKeZz", "secrets.yml")
    assert caught.value.problem == "secrets.yml: character 8 is a control character"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_encodings_of_windows_and_any_comment_are_read(encoding: str) -> None:
    assert load("#\u00a0mine\r\nrewind: x\r\n".encode(encoding), "secrets.yml") == {"rewind": "x"}
