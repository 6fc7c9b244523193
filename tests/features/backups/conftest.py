"""Each backup, restore and recovery starts helper processes; these tests fork them to save time."""

import os
from tempfile import TemporaryFile

import pytest

from dns_node.cluster.replication import journal_check
from dns_node.store import audit_process
from dns_node.system.process import start_helper
from tests.fork_server import ForkedProcess
from tests.worlds import WORLD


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


def fork_or_start(module, start, *descriptors, **pipes):
    is_acting = os.geteuid() != os.getuid()  # A fork would not act as the other user.
    if is_acting or module not in (audit_process.__name__, journal_check.__name__):
        return start_helper(module, start, *descriptors, **pipes)
    return FinishedHelper(module, start)


def fork_and_wait(module, start):
    return fork_or_start(module, start).wait()


@pytest.fixture(autouse=True, scope="module")
def forked_readers():
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WORLD, "start_helper", fork_or_start)
        for module in (audit_process, journal_check):
            patch.setattr(module, "run_helper", fork_and_wait)
        yield
