"""Audit or copy a store in a child process, because LMDB may crash on a damaged file.

The child runs this module, and writes each finding as a line of JSON.
"""

import os
import resource
import signal
import subprocess
import sys
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from typing import Final

import lmdb
import msgspec

from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.store.audit import Audit, Finding
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.lmdb_snapshot import Tables
from dns_node.store.private_files import new_file
from dns_node.store.reader import LmdbReader
from dns_node.store.schema import check_schema
from dns_node.system.process import exit_reason, has_crashed, init_helper, run_helper
from dns_node.system.world import Clock, World

FINDINGS_MAX: Final = 10_000
NICENESS: Final = 10


class AuditProcess:
    """Starts an audit of the store at *path*: a generation's directory, or a file that nobody
    writes to, such as a backup. Raises StoreError.

    With *copy_to*, a compacted copy is written to that file, and the copy is audited. If it
    *is_paced*, the audit has a low priority and rests for half of the time, until it finds damage.
    The process ends with the calling thread.
    """

    def __init__(
        self,
        path: Path,
        *,
        world: World,
        copy_to: Path | None = None,
        is_paced: bool = False,
    ):
        start = {"path": str(path), "copy_to": copy_to and str(copy_to), "is_paced": is_paced}
        try:
            self._process = world.start_helper(
                __name__, start, stdout=subprocess.PIPE, stderr=subprocess.PIPE
            )
        except OSError as error:
            raise StoreError(f"no process can be started to read the store: {error}.") from error

    def wait(self) -> list[Finding]:
        """Block until the audit has ended, and return its findings. Raises StoreError if it failed
        for another reason than damage, such as a lack of memory."""
        output, errors = self._process.communicate()
        findings = [msgspec.json.decode(line, type=Finding) for line in output.split(b"\n")[:-1]]
        status = self._process.returncode
        if has_crashed(status):
            what = "is missing or unreadable" if status == -signal.SIGBUS else "is malformed"
            findings.append(Finding(f"a page of the file {what}"))
        if status and not findings:
            why = errors.decode(errors="replace").strip().rpartition("\n")[2]
            raise StoreError(why or f"the audit of the store ended by {exit_reason(status)}.")
        return findings

    def kill(self) -> None:
        """End the audit, so that `wait` returns."""
        self._process.kill()


def audit_directory(data_directory: Path, world: World) -> list[Finding]:
    """Audit the current store of *data_directory*, if there is one. Raises StoreError."""
    if (current := current_generation(data_directory)) is None:
        return []
    return AuditProcess(generation_path(data_directory, current), world=world).wait()


def passes_audit(path: Path) -> bool:
    """Return whether an audit of the store at *path* ends without a finding or a failure."""
    start = {"path": str(path), "copy_to": None, "is_paced": False, "is_silent": True}
    try:
        return run_helper(__name__, start) == 0
    except OSError:
        return False


def _open(path: Path) -> Tables:
    tables = Tables(path, may_write=False, is_file=path.is_file())
    check_schema(tables)
    return tables


def _copy(tables: Tables, descriptor: int) -> None:
    with tables.map.read():
        tables.environment.copyfd(descriptor, compact=True)


def _audit(clock: Clock, tables: Tables, is_paced: bool) -> Iterator[Finding]:
    snapshot = LmdbReader.over(lambda: tables)
    began_s = clock.monotonic()

    def pause() -> None:
        nonlocal began_s
        # An open snapshot makes the file of a busy node grow. But a store without checksums has
        # only its digests, which need one revision from start to end.
        if snapshot.has_checksums:
            snapshot.reset()
            if is_paced:
                clock.sleep(min(1.0, clock.monotonic() - began_s))
            snapshot.renew()
            began_s = clock.monotonic()

    with snapshot:
        for finding in Audit(snapshot, pause).findings():
            is_paced = False  # The repair waits for the end of the audit.
            yield finding


def _findings(clock: Clock, path: Path, copy_to: str | None, is_paced: bool) -> Iterator[Finding]:
    try:
        tables = _open(path)
        if copy_to:
            with new_file(Path(copy_to)) as file:
                _copy(tables, file.fileno())
            tables.close()
            tables = _open(Path(copy_to))
        yield from _audit(clock, tables, is_paced)
        with open(os.devnull, "wb") as nowhere:
            _copy(tables, nowhere.fileno())  # This also reads the list of free pages.
        tables.close()
    except DamageError as error:
        yield Finding(error.what)
    except BAD_PAGE as error:
        yield Finding(f"a page of its file is malformed: {error}")


def main(world: World) -> int:
    """Write the findings to standard output. A silent audit only fails at the first one."""
    start = init_helper("dns-audit")
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    if start["is_paced"]:
        os.nice(NICENESS)
    findings = _findings(world.clock, Path(start["path"]), start["copy_to"], start["is_paced"])
    try:
        for finding in islice(findings, FINDINGS_MAX):
            if start.get("is_silent"):
                return 1
            sys.stdout.buffer.write(msgspec.json.encode(finding) + b"\n")
            sys.stdout.buffer.flush()
    except (StoreError, lmdb.Error, OSError) as error:
        sys.exit(f"the store can't be read or copied: {str(error).removesuffix('.')}.")
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
