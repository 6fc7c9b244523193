"""Loads the tables of policy zones, written by the feed process (`policy_feed`), into a worker.

Tables are memory-mapped, not read: a table of a million rules loads as fast as one of ten, and
workers share its pages.
"""

import contextlib
import hashlib
import logging
import os
import re
import zlib
from collections.abc import Callable, Collection
from pathlib import Path
from typing import Any

import msgspec

from dns_node.diagnostics.messages import Hint
from dns_node.resolver.policy.rpz_rules import Trigger
from dns_node.resolver.policy.rpz_table import Table
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
lazy from dns_node.resolver.policy.rpz_match import PolicyZone

_CRC_RESIDUE = 0x2144DF1C
"""The CRC-32 of any data that ends with its own CRC-32."""

_log = logging.getLogger("dns_node.policy")


class FeedProblem(msgspec.Struct, frozen=True):
    """The contents of a problem file: why the policy *zone* is not updated, perhaps from *url*."""

    zone: str
    cause: Hint
    url: str = ""

    def __str__(self) -> str:
        return f"{self.url}: {self.cause}" if self.url else str(self.cause)

    @property
    def alarm(self) -> str:
        """The text for the console and the log."""
        return f"the policy zone {self.zone} is not updated: {self}"


def read_problem(path: Path) -> FeedProblem | None:
    """Return the problem in the file *path*, or None if that is missing or incomplete."""
    try:
        return msgspec.json.decode(path.read_bytes(), type=FeedProblem)
    except OSError, ValueError, msgspec.DecodeError:
        return None


def write_problem(path: Path, problem: FeedProblem) -> None:
    """Store *problem* in the file *path*, or else log it."""
    try:
        if read_problem(path) != problem:
            path.parent.mkdir(mode=0o700, exist_ok=True)
            path.write_bytes(msgspec.json.encode(problem))
    except OSError as error:  # Retried on the next refresh.
        _log.warning("%s (%s)", problem.alarm, error)


def policy_directory(data_directory: Path) -> Path:
    """Return the directory with the tables of policy zones."""
    return data_directory / "policy"


def has_rules(directory: Path, zone_name: str) -> bool:
    """Return whether *directory* has a table with at least one rule for a policy zone."""
    try:
        return len(open_table(table_path(directory, parse_name(zone_name)))) > 0
    except OSError, ValueError:
        return False


def problem_path(directory: Path, apex: WireName) -> Path:
    """Return the path of the file in which the feed process says why the policy zone *apex* is not
    refreshed."""
    return table_path(directory, apex).with_suffix(".problem")


def check_path(directory: Path, apex: WireName) -> Path:
    """Return the path of the file that describes the last successful check of the list *apex*."""
    return table_path(directory, apex).with_suffix(".checked")


def definitions_path(directory: Path, apex: WireName) -> Path:
    """Return the path of the definitions of services that were downloaded from source *apex*."""
    return table_path(directory, apex).with_suffix(".services")


def records_path(directory: Path, apex: WireName) -> Path:
    """Return the path of the records of the transferred zone *apex*, which IXFR builds on."""
    return table_path(directory, apex).with_suffix(".records")


def table_path(directory: Path, apex: WireName) -> Path:
    """Return the path of a zone's table.  Not every zone name is a valid file name, so the readable
    part is followed by a digest of the whole name."""
    readable = re.sub(r"[^a-z0-9.-]", "_", name_text(apex)[:-1])[:100]
    return directory / f"{readable}-{hashlib.sha256(apex).hexdigest()[:16]}.rules"


def read_state(directory: Path, apex: WireName) -> tuple[float | None, str | None, str | None]:
    """Return three values for the policy zone *apex*: when its table was last written (Unix time,
    None if never), and why it is not being updated, for the console and for the page (None if
    there is no problem)."""
    written_s = None
    with contextlib.suppress(OSError):
        written_s = table_path(directory, apex).stat().st_mtime
    problem = read_problem(problem_path(directory, apex))
    return (written_s, str(problem), problem.cause.page) if problem else (written_s, None, None)


def remove_unused_tables(directory: Path, kept: Collection[Path] = ()) -> None:
    """Remove half-written tables from *directory*, and the files of all feeds whose table is not
    in *kept*."""
    for path in list(directory.glob("*")):
        is_of_feed = path.suffix in (".rules", ".checked", ".services", ".records", ".problem")
        if path.suffix == ".new" or (is_of_feed and path.with_suffix(".rules") not in kept):
            path.unlink(missing_ok=True)


class PolicyTables:
    """Keeps the rule tables of the policy *zones* loaded from *directory*. *on_change* is called
    after a table was replaced, because cached answers may then be wrong."""

    def __init__(
        self, directory: Path, zones: tuple[PolicyZone, ...], on_change: Callable[[], object]
    ):
        self._on_change = on_change
        self._zones = [(zone, table_path(directory, zone.apex)) for zone in zones]
        self._seen: dict[Path, tuple[int, int]] = {}

    def check(self) -> None:
        """Load new tables; call this regularly, and once before the first question."""
        is_changed = False
        for zone, path in self._zones:
            try:
                status = os.stat(path)
            except OSError:
                continue  # Not written yet, or removed: keep any table already loaded.
            seen = (status.st_ino, status.st_mtime_ns)
            if self._seen.get(path) == seen:
                continue
            self._seen[path] = seen
            try:
                zone.table = _map(path)
                is_changed = True
            except (OSError, ValueError) as error:
                _log.error("the table %s of a policy zone is invalid: %s", path, error)
        if is_changed:
            self._on_change()


def zone_row(zone: PolicyZone, hits: dict[str, int]) -> dict[str, Any]:
    """Return the status of *zone* for the `POLICY` command: its name, serial, rule counts by
    trigger, skipped rules, *hits* by action, and whether it is applied. The serial is None if the
    zone was never loaded."""
    table = zone.table
    counts = {} if table is None else table.header.counts
    return {
        "name": name_text(zone.apex),
        "serial": None if table is None else table.header.serial,
        "rules": {trigger.label: counts.get(trigger, 0) for trigger in Trigger},
        "entries": 0 if table is None else len(table) - table.header.paired_wildcards,
        "left_out": 0 if table is None else table.header.left_out,
        "example": "" if table is None else table.header.example,
        "hits": hits,
        "is_applied": zone.is_applied,
    }


def open_table(path: Path) -> Table:
    """Map the table at *path* into memory. Raises OSError and ValueError."""
    return Table(os.open(path, os.O_RDONLY))


def verify_table(path: Path) -> None:
    """Read the whole table at *path*. Raises ValueError if it is damaged, and OSError."""
    if _crc(path) != _CRC_RESIDUE and open_table(path).header.has_checksum:
        raise ValueError("its checksum is wrong")


def file_checksum(path: Path) -> int | None:
    """Return a checksum of the file at *path*, or None if it can't be read."""
    with contextlib.suppress(OSError):
        return _crc(path)
    return None


def _crc(path: Path) -> int:
    checksum = 0
    with open(path, "rb") as file:
        while part := file.read(1 << 16):
            checksum = zlib.crc32(part, checksum)
    return checksum


def _map(path: Path) -> Table:
    table = open_table(path)
    if table.has_patterns:
        table.patterns  # noqa: B018 (now, not with the first question)
    return table
