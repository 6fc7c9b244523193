"""The parent's handle of a helper process."""

import logging
import subprocess
import time
from collections.abc import Sequence
from typing import Any

from dns_node.system.out_of_memory import OomKills, report

_log = logging.getLogger("dns_node.processes")


class HelperProcess(subprocess.Popen[bytes]):
    """A child that runs *module*. If the kernel kills it for lack of memory, that is reported."""

    def __init__(
        self, module: str, command: Sequence[str], oom_kills: OomKills | None = None, **options: Any
    ):
        self._module = module
        self._oom_kills = oom_kills or OomKills()
        self._is_end_explained = False
        super().__init__(command, **options)

    def poll(self) -> int | None:
        """Return the exit status, or None while the process runs."""
        if (returncode := super().poll()) is None:
            self._oom_kills.forget_old(time.monotonic())
        else:
            self._explain_end(returncode)
        return returncode

    def wait(self, timeout: float | None = None) -> int:
        """Wait for the process to end, and return its exit status."""
        returncode = super().wait(timeout)
        self._explain_end(returncode)
        return returncode

    def kill(self) -> None:
        """Kill the process, unless it has ended already."""
        self.poll()
        self._is_end_explained = True
        super().kill()

    def _explain_end(self, returncode: int) -> None:
        if not self._is_end_explained and self._oom_kills.claim(returncode):
            _log.error("the kernel killed the helper %s for lack of memory", self._module)
            report()
        self._is_end_explained = True
