"""Audit or copy a store in a child process, because LMDB may crash on a damaged file.

The child runs this module, and writes each finding as a line of JSON.
"""

import os
import resource
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import closing
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Any, BinaryIO, Final

import lmdb
import msgspec

from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.diagnostics.printable import say
from dns_node.store.audit import Audit, Finding
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.lmdb_pages import clear_unused_space
from dns_node.store.lmdb_snapshot import DamageReport, Tables
from dns_node.store.private_files import open_private
from dns_node.store.reader import LmdbReader
from dns_node.store.schema import check_schema
from dns_node.store.space import PART_OCTETS, NoRoomError, measure_octets, write_part
from dns_node.system.privileges import act_as, acted_user
from dns_node.system.process import die_with, exit_reason, has_crashed, init_helper, run_helper
from dns_node.system.world import Clock, World

FINDINGS_MAX: Final = 10_000
FINDINGS_SHOWN: Final = 5
NICENESS: Final = 10
STARTS_MAX: Final = 512
"""LMDB refuses a reader whose process id is that of a reader in another PID namespace, such as a
container. The child is then started again, with the next id. A store has this many readers."""


class AuditProcess:
    """Starts an audit of the store at *path*: a generation's directory, or a file that nobody
    writes to, such as a backup. Raises StoreError.

    With *copy_to*, the process writes and audits a copy instead; see `copy_store`. If it
    *is_paced*, the audit has a low priority and rests for half of the time, until it finds damage.
    With *only_tables*, it reads just the rows of those tables. The process ends with the
    calling thread.
    """

    def __init__(
        self,
        path: Path,
        *,
        world: World,
        copy_to: BinaryIO | None = None,
        reserve_octets: int = 0,
        is_paced: bool = False,
        only_tables: Sequence[str] = (),
    ):
        start = {"path": str(path), "copy_to": copy_to and str(copy_to.name), "is_paced": is_paced}
        descriptors = [copy_to.fileno()] if copy_to else []
        more = {"descriptors": descriptors, "reserve_octets": reserve_octets, "tables": only_tables}
        with_pipes = partial(world.start_helper, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        start_helper = world.fork_helper if world.may_fork else with_pipes
        self._start_helper = partial(start_helper, __name__, start | more, descriptors)
        self._start()

    def _start(self) -> None:
        try:
            self._process = self._start_helper()
        except OSError as error:
            raise StoreError(f"no process can be started to read the store: {error}.") from error

    def wait(self) -> list[Finding]:
        """Block until the audit has ended, and return its findings. Raises StoreError if it failed
        for another reason than damage, such as a lack of memory."""
        output, errors = self._process.communicate()
        for _ in range(STARTS_MAX):
            if self._process.returncode != os.EX_TEMPFAIL:
                break
            self._start()
            output, errors = self._process.communicate()
        findings = [msgspec.json.decode(line, type=Finding) for line in output.split(b"\n")[:-1]]
        status = self._process.returncode
        if has_crashed(status):
            what = "is missing or unreadable" if status == -signal.SIGBUS else "is malformed"
            findings.append(Finding(f"a page of the file {what}"))
        if status and not findings:
            why = errors.decode(errors="replace").strip().rpartition("\n")[2]
            kind = NoRoomError if status == os.EX_CANTCREAT else StoreError
            raise kind(why or f"the audit of the store ended by {exit_reason(status)}.")
        return findings

    def kill(self) -> None:
        """End the audit, so that `wait` returns."""
        self._process.kill()


def copy_store(
    world: World, path: Path, file: BinaryIO, reserve_octets: int, damage: DamageReport
) -> None:
    """Write a compacted, audited and durable copy of the store at *path* to the empty *file*.

    Raises NoRoomError unless the disk takes the copy and keeps *reserve_octets* free. Damage to the
    store is reported to *damage*, and raises DamageError. Other failures raise StoreError.
    """
    audit = partial(AuditProcess, path, world=world)
    if findings := audit(copy_to=file, reserve_octets=reserve_octets).wait():
        if own := audit().wait():
            raise damage.report("; ".join(each.text for each in own[:FINDINGS_SHOWN]))
        raise StoreError(f"the copy of the store is damaged: {findings[0].text}.")


def audit_directory(
    data_directory: Path, world: World, only_tables: Sequence[str] = ()
) -> list[Finding]:
    """Audit the current store of *data_directory*, if there is one, or *only_tables* of it. Raises
    StoreError."""
    if (current := current_generation(data_directory)) is None:
        return []
    path = generation_path(data_directory, current)
    return AuditProcess(path, world=world, only_tables=only_tables).wait()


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


def _compact(tables: Tables, descriptor: int) -> None:
    with tables.map.read():
        tables.environment.copyfd(descriptor, compact=True)


def _copy(world: World, tables: Tables, start: dict[str, Any]) -> None:
    if acted_user():  # The store was opened as its owner, but the copy belongs to root.
        act_as(0, 0, [])
        die_with(start["parent"])  # A change of user cancels this.
    size_octets, _ = measure_octets(tables)
    parts = world.read_output(partial(_compact, tables), PART_OCTETS)
    # During an upgrade, an older parent passes only the name of the file.
    opener = (lambda *_: start["descriptors"][0]) if "descriptors" in start else open_private
    try:
        with closing(parts), open(start["copy_to"], "wb", opener=opener) as file:
            for part in clear_unused_space(parts, tables.environment.stat()["psize"]):
                write_part(file, part, size_octets, start.get("reserve_octets", 0))
    except OSError as error:
        raise NoRoomError(f"the copy cannot be written: {str(error.strerror).lower()}.") from error


def _audit(
    clock: Clock, tables: Tables, is_paced: bool, only_tables: Sequence[str]
) -> Iterator[Finding]:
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
        for finding in Audit(snapshot, pause).findings(only_tables):
            is_paced = False  # The repair waits for the end of the audit.
            yield finding


def _findings(world: World, start: dict[str, Any]) -> Iterator[Finding]:
    try:
        tables = _open(Path(start["path"]))
        if start["copy_to"]:
            _copy(world, tables, start)
            tables.close()
            tables = _open(Path(start["copy_to"]))
        yield from _audit(world.clock, tables, start["is_paced"], start.get("tables", ()))
        with open(os.devnull, "wb") as nowhere:
            _compact(tables, nowhere.fileno())  # This also reads the list of free pages.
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
    try:
        for finding in islice(_findings(world, start), FINDINGS_MAX):
            if start.get("is_silent"):
                return 1
            sys.stdout.buffer.write(msgspec.json.encode(finding) + b"\n")
            sys.stdout.buffer.flush()
    except NoRoomError as error:
        say(error, sys.stderr)
        return os.EX_CANTCREAT
    except (StoreError, lmdb.Error, OSError) as error:
        say(f"the store can't be read or copied: {str(error).removesuffix('.')}.", sys.stderr)
        return os.EX_TEMPFAIL if isinstance(error.__cause__, lmdb.LockError) else 1
    return 0


if __name__ == "__main__":
    sys.exit(main(World()))
