"""The master of a connection ends with its run. test_over_ssh.py has a real one."""

import subprocess
import sys

from pgha.operations.util.ssh_master import WHILE_STDIN_IS_OPEN

# Like OpenSSH 9.2, if SIGTERM arrives between its look at the flag and its call of poll().
WAITS_AGAIN = """
import signal
awaited = {signal.SIGTERM, signal.SIGWINCH}
signal.pthread_sigmask(signal.SIG_BLOCK, awaited)
print(flush=True)
assert signal.sigwait(awaited) == signal.SIGTERM
assert signal.sigtimedwait(awaited, 20)
"""


def test_a_master_that_has_overlooked_the_signal_is_woken():
    words = ["sh", "-c", WHILE_STDIN_IS_OPEN, "sh", sys.executable, "-c", WAITS_AGAIN]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as master:
        assert master.stdout
        master.stdout.readline()
    assert master.returncode == 0
