"""Each backup, restore and recovery starts helper processes; these tests fork them to save time."""

import os
from tempfile import TemporaryFile

import pytest

from dns_node.cluster.replication import journal_check
from dns_node.store import audit_process
from dns_node.system.process import start_helper
from tests.fork_server import ForkedProcess


class FinishedHelper:
    """Runs a helper to its end, and then acts like a `subprocess.Popen` with pipes."""

    def __init__(self, module, start):
        with TemporaryFile() as output, TemporaryFile() as errors:
            descriptors = {1: output.fileno(), 2: errors.fileno()}
            self.returncode = ForkedProcess(module, descriptors, start=start).wait()
            output.seek(0)
            errors.seek(0)
            self._written = output.read(), errors.read()

    def wait(self):
        return self.returncode

    def communicate(self):
        return self._written


def fork_or_start(module, start, **pipes):
    if os.geteuid() != os.getuid():  # A fork would not act as the other user.
        return start_helper(module, start, **pipes)
    return FinishedHelper(module, start)


@pytest.fixture(autouse=True, scope="module")
def forked_readers():
    with pytest.MonkeyPatch.context() as patch:
        for module in (audit_process, journal_check):
            patch.setattr(module, "start_helper", fork_or_start)
        yield
