"""Detect a truncated LMDB file, for example after a file system repair.

LMDB maps the file into memory, so reading a missing page kills the process (SIGBUS). The check
therefore reads the file in a subprocess, which runs this module as a script.
"""

import os
import resource
import sys
from pathlib import Path
from typing import Any, Final

import lmdb

from dns_node.diagnostics.errors import StoreError
from dns_node.system.process import exit_reason, has_crashed, init_helper, run_helper

FILE_NAME: Final = "data.mdb"
_EXIT_UNREADABLE: Final = 3


def is_cut(environment: Any, file: Path) -> bool:
    """Return whether *file*, which *environment* has just opened, lacks pages that it refers to.
    Call this before anything is read. Raises StoreError or OSError if the check itself fails."""
    size_octets, page_octets = file.stat().st_size, environment.stat()["psize"]
    if size_octets % page_octets:
        return True  # LMDB writes whole pages only.
    if size_octets >= (environment.info()["last_pgno"] + 1) * page_octets:
        return False
    # Pages at the end that were allocated and freed in one transaction are never written.
    status = run_helper(__name__, {"file": str(file)})
    if status not in (0, _EXIT_UNREADABLE) and not has_crashed(status):
        raise StoreError(f"the process that checks {file} ended by {exit_reason(status)}.")
    return status != 0


def main() -> int:
    """Read every page that the file refers to, and return the exit status."""
    file = init_helper("dns-audit")["file"]
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    try:
        environment = lmdb.open(file, subdir=False, readonly=True, lock=False, lib_version=0)
        environment.copyfd(os.open(os.devnull, os.O_WRONLY), compact=True)
    except lmdb.Error:
        return _EXIT_UNREADABLE
    return 0


if __name__ == "__main__":
    sys.exit(main())
