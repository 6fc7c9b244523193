"""Imports the code that the workers and the node process share, before they are forked.

Importing these modules must create no thread, descriptor, reactor or random state.
"""

import gc
import os
import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from importlib import import_module
from typing import Final

import msgspec

from dns_node.config.worker_settings import WorkerSettings
from dns_node.native_module import find_module
from dns_node.system.heap_holes import fill_holes

_MODULES: Final = (
    "twisted.internet.epollreactor",
    "dns_node.processes.worker.worker",
    "dns_node.system.rtnetlink",
)


class SharedCode:
    """The modules that the supervisor has imported for its children."""

    def __init__(self) -> None:
        self._note_files()

    def load(self, transports: Iterable[str]) -> None:
        """Import the modules of a worker, and those of the encrypted *transports*."""
        gc.disable()  # Imports create little garbage.
        with suppress(Exception):  # A child imports the module again, and reports the error.
            for name in (*_MODULES, *(f"dns_node.transports.{each}" for each in transports)):
                import_module(name)
            find_module()
            msgspec.convert({}, WorkerSettings)  # The first use analyzes the types.
        self._note_files()
        gc.freeze()
        fill_holes()
        gc.enable()

    def _note_files(self) -> None:
        specs = (getattr(module, "__spec__", None) for module in [*sys.modules.values()])
        # One string, because using the modules' own strings would copy a page for each.
        self._files = "\0".join(spec.origin for spec in specs if spec and spec.has_location)
        self._version = self._read_version()

    def is_current(self) -> bool:
        """Return whether the imported files are still the installed ones. If they are not, a fork
        would mix two releases when it imports the rest of its code."""
        return self._read_version() == self._version

    def _read_version(self) -> int:
        version = 0
        for file in re.finditer("[^\0]+", self._files):
            with suppress(OSError):
                status = os.stat(file[0])
                version = hash((version, status.st_mtime_ns, status.st_size))
        return version
