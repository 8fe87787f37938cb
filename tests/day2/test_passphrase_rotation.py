"""day2/rotate_passphrase.py on five @fake hosts."""

import pytest

from pgha.model.secrets.store import create, read_file
from tests.support.clusters import SECRETS
from tests.support.scripts import EVERYTHING_SHOWN, FAKE, pyinfra, refused

pytestmark = pytest.mark.slow
ROTATE = (FAKE, "day2/rotate_passphrase.py", "-y")


def test_prints_no_passphrase_and_completes_an_interrupted_run_without_a_third(tmp_path):
    create(SECRETS, file := tmp_path / "secrets.yml")
    first = pyinfra(*ROTATE, f"--data=secrets_file={file}", *EVERYTHING_SHOWN)
    assert first.code == 0, first.stderr
    new = read_file(file)
    assert new.passphrases("main") == {1: SECRETS.backup_cipher, 2: new.backup_cipher}
    assert [each for each in new.passphrases("main").values() if each in first.output] == []
    # These hosts keep no file, so they look as if the run was killed.
    second = pyinfra(*ROTATE, f"--data=secrets_file={file}")
    assert (second.code, read_file(file)) == (0, new)
    assert "Passphrase 2 is from an interrupted run" in second.output


def test_saves_no_passphrase_while_a_repository_is_down(tmp_path):
    create(SECRETS, file := tmp_path / "secrets.yml")
    run = pyinfra(*ROTATE, f"--data=secrets_file={file}", situation="main_unreadable")
    assert "could not read repository main" in refused(run)
    assert read_file(file).backup_cipher == SECRETS.backup_cipher


def test_refuses_secrets_that_it_cannot_store(tmp_path):
    create(SECRETS, file := tmp_path / "secrets.yml")
    run = pyinfra(*ROTATE, f"--data=secrets_command=cat {file}")
    assert "cannot store a new passphrase" in refused(run)
