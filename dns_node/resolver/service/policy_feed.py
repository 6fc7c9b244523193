"""The process that loads policy zones from files, primaries or the store, and writes their tables.

Each table is written atomically to the directory ``policy`` of the data directory, where workers
pick it up (`policy_tables`).  When a zone can't be read or refreshed, its last table remains: an
old policy is better than none.

The process gets its start description as JSON in the environment (see `system.process`)::

    {"parent": PID, "directory": "/…/policy", "node": "0", "log_level": "info",
     "log_format": "text", "store": "/…", "passwords": DESCRIPTOR,
     "zones": [{"name": "rpz.example.", "file": "/…" or null,
     "primaries": [["192.0.2.1", 53], …], "tsig_key": "/…" or null, "refresh_max_s": 3600,
     "wide_rules": false},
     {"name": "lists.example.0a1b2c3d.list.", "url": "https://…", "refresh_max_s": 86400,
     "loss_percent": 50}, …]}
"""

import hashlib
import json
import logging
import os
import re
import sys
import tempfile
import threading
import time
import zlib
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO, Final, cast

import msgspec

from dns_node.config.list_passwords import has_password
from dns_node.diagnostics import logs
from dns_node.diagnostics.errors import DnsNodeError, InputError
from dns_node.dns.zone.contents import read_text
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.node_row import parse_node
from dns_node.dns.zone.nodes import PlainNodes, StoredRow
from dns_node.dns.zone.owner import is_secondary
from dns_node.resolver.policy.ad_filters import without_wide
from dns_node.resolver.policy.list_text import BlockListError, read_pieces
from dns_node.resolver.policy.name_lists import ListRules, make_soa
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, SkippedRules, read_rules
from dns_node.resolver.policy.rpz_table import EDITION, Table
from dns_node.resolver.policy.stored_rules import read_stored_rules
from dns_node.resolver.policy.table_writer import TableWriter
from dns_node.resolver.service.list_sources import (
    Validators,
    download,
    is_packed,
    open_local,
    temporary_file,
    unpacked,
)
from dns_node.resolver.service.policy_tables import (
    check_path,
    open_table,
    problem_path,
    remove_unused_tables,
    table_path,
)
from dns_node.resolver.validator.whole_zone import verify_zone
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.system import gc_pauses
from dns_node.system.process import init_helper
from dns_node.transfers.client import Primary, TransferError, fetch_soa, transfer
from dns_node.transfers.parts import BadTransfer
from dns_node.transfers.tsig_key import BadKey, read_key
from dns_node.transfers.zone_copy import Nodes, build_zone
from dns_node.transports.source_addresses import Sources
from dns_node.wire.codes import IN
from dns_node.wire.messages import Record
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import SoaTimers, is_later, soa_serial, soa_timers
from dns_node.wire.tsig import TsigKey

FILE_CHECK_S: Final = 1.0
"""How often to check a file for changes."""

_POLICY: Final = "recursion.policy"
STORE_CHECK_S: Final = 0.5
"""How often to check our own zones for changes."""

ROWS_AT_ONCE: Final = 1000

REFRESH_MIN_S: Final = 1.0

LIST_RETRY_S: Final = 300.0
FAULT_RETRY_S: Final = 60.0

_HAS_SOA: Final = re.compile(r"^[^;#\n]*\sSOA\s", re.IGNORECASE | re.MULTILINE)

LOST_RULES_MIN: Final = 100
"""An update that removes fewer rules than this from a list is accepted whatever the percentage."""

_READING: Final = threading.Lock()
"""Held while a list is read, so that the memory for several lists does not add up."""

_log = logging.getLogger("dns_node.policy")

ReadRules = Callable[[SkippedRules], Iterable[tuple[RuleKey, Action]]]
"""A function that yields the rules of a policy zone, and records the invalid ones in the
`SkippedRules` that it is given."""
OpenSnapshot = Callable[[], AbstractContextManager[LmdbReader]]
"""Returns a store snapshot as a context manager; raises StoreError while there is no store."""


def publish(
    directory: Path, apex: WireName, soa: RRset, read: ReadRules, *, may_be_wide: bool = True
) -> int:
    """Write the table of a policy zone for the workers; return the number of its rules.

    Unless *may_be_wide* is set, wide rules (those that match every name or a whole public suffix)
    are skipped. Raises OSError.
    """
    left_out = SkippedRules()
    rules = read(left_out)
    if not may_be_wide:
        rules = without_wide(apex, rules, left_out)
    with _new_table(directory, apex) as target, temporary_file(directory) as scratch:
        writer = TableWriter(apex, left_out, scratch)
        writer.add(rules)
        count = writer.finish(soa, target)
    _warn(left_out, f"the policy zone {name_text(apex)}")
    return count


def _warn(left_out: SkippedRules, subject: str) -> None:
    for reason in left_out.reasons:
        _log.warning("%s: skipped a rule: %s", subject, reason)
    if left_out.count > len(left_out.reasons):
        more = left_out.count - len(left_out.reasons)
        _log.warning("%s: %d more rules were skipped", subject, more)


@contextmanager
def _new_table(directory: Path, apex: WireName) -> Iterator[BinaryIO]:
    """Give a file that atomically replaces the table of the policy zone *apex* if the block ends
    without an exception. Raises OSError."""
    directory.mkdir(mode=0o700, exist_ok=True)
    with tempfile.NamedTemporaryFile(dir=directory, suffix=".new", delete=False) as file:
        try:
            yield cast(BinaryIO, file)
            file.flush()
            os.fsync(file.fileno())
            os.replace(file.name, table_path(directory, apex))
        except BaseException:
            os.unlink(file.name)
            raise


class Feed(ABC):
    """The source of one policy zone."""

    def __init__(self, directory: Path, name: str):
        self.directory, self.name = directory, name
        self.apex = parse_name(name)
        self._reported = ""

    @abstractmethod
    def turn(self) -> float:
        """Load the zone if it has changed; return the seconds until the next call."""

    def first_wait_s(self) -> float:
        """Return the seconds until the first call of `turn`."""
        return 0.0

    def run(self) -> None:
        """Keep the policy zone up to date for ever."""
        time.sleep(self.first_wait_s())
        while True:
            try:
                wait_s = self.turn()
            except Exception as error:
                _log.exception("internal error while updating the policy zone %s", self.name)
                self._report_problem(f"internal error ({error!r}); see the log")
                wait_s = FAULT_RETRY_S
            time.sleep(wait_s)

    def _publish(self, soa: RRset, read: ReadRules, *, may_be_wide: bool = True) -> None:
        started_s = time.monotonic()
        count = publish(self.directory, self.apex, soa, read, may_be_wide=may_be_wide)
        serial = soa_serial(soa.rdatas[0])
        _log.info(
            "the policy zone %s has %d rules, serial %d (%.1f s)",
            self.name, count, serial, time.monotonic() - started_s,
        )  # fmt: skip

    def _write_list(
        self, source: BinaryIO, target: BinaryIO, subject: str, left_out: SkippedRules, *,
        is_allow_list: bool = False,
    ) -> int:  # fmt: skip
        """Write the table for the list in *source* to *target*; return the number of rules. Skipped
        lines are logged, with *subject* as the list's name. Raises BlockListError and OSError."""
        rules = ListRules(read_pieces(source), left_out, is_allow_list=is_allow_list)
        with temporary_file(self.directory) as scratch:
            writer = TableWriter(self.apex, left_out, scratch, may_repeat=True)
            writer.add(rules.others.items())
            for keys in rules.take_keys():
                writer.add_names(keys, rules.action)
            count = writer.finish(make_soa(int(time.time())), target)
        if not count:
            why = f"; the first line that is left out: {left_out.example}" if left_out.count else ""
            raise BlockListError(f"the list has no names that can be blocked{why}")
        _warn(left_out, subject)
        return count

    def _report_problem(self, text: str) -> None:
        """Report why the zone is not being updated, by writing *text* to a file. The node raises an
        alarm for as long as that file exists."""
        if text != self._reported:
            problem = f"the policy zone {self.name} is not updated: {text}"
            try:
                self.directory.mkdir(mode=0o700, exist_ok=True)
                problem_path(self.directory, self.apex).write_text(problem)
                self._reported = text
            except OSError as error:  # Retried on the next refresh.
                _log.warning("%s (%s)", problem, error)

    def _clear_problem(self) -> None:
        """End the alarm about this zone, if there is one, by removing the file that reports it."""
        if self._reported:
            self._reported = ""
            problem_path(self.directory, self.apex).unlink(missing_ok=True)


class FileFeed(Feed):
    """A policy zone in a file. The file is read as a zone file if it has an SOA record, and
    otherwise as a list of names to block."""

    def __init__(self, directory: Path, name: str, path: str):
        super().__init__(directory, name)
        self.path = path
        self._seen: tuple[int, int, int] | None = None

    def turn(self) -> float:
        """Load the file if it has changed; return the seconds until the next call."""
        try:
            status = os.stat(self.path)
            seen = (status.st_mtime_ns, status.st_size, status.st_ino)
            if seen == self._seen:
                return FILE_CHECK_S
            self._seen = seen
            with open(self.path, "rb") as file:
                is_zone = not is_packed(file) and _has_soa(file)
            if is_zone:
                self._load_zone(read_text(self.path))
            else:
                with (
                    _READING,
                    open(self.path, "rb") as packed,
                    unpacked(packed, self.directory) as file,
                    _new_table(self.directory, self.apex) as target,
                ):
                    self._write_list(file, target, f"the list {self.path}", SkippedRules())
            self._clear_problem()
        except OSError as error:
            self._seen = None
            self._report_problem(f"{self.path}: {error.strerror}")
        except DnsNodeError as error:
            self._report_problem(str(error).partition("\n")[0])
        except ValueError as error:
            self._report_problem(f"{self.path}: {error}")
        return FILE_CHECK_S

    def _load_zone(self, text: str) -> None:
        contents = read_master_file(
            self.path,
            text,
            zone_dir=os.path.dirname(self.path),
            origin=self.apex,
            is_evaluated=False,
        )
        verify_zone(self.apex, contents.nodes, self.path)
        read = partial(read_rules, self.apex, contents.nodes.items())
        self._publish(contents.nodes[self.apex][SOA], read)


def _has_soa(file: BinaryIO) -> bool:
    """Return whether *file* has an SOA record. Raises BlockListError."""
    return any("soa" in text.lower() and _HAS_SOA.search(text) for text in read_pieces(file))


class StoreFeed(Feed):
    """A policy zone that is one of our own zones, and so can be edited on any node, with history
    and UNDO.

    *open_snapshot()* returns a store snapshot. In a secondary zone, rules that cover a whole public
    suffix are skipped unless *has_wide* is set. *listed_in* names the settings that refer to the
    zone, for error messages.
    """

    def __init__(
        self,
        directory: Path,
        name: str,
        open_snapshot: OpenSnapshot,
        *,
        has_wide: bool = False,
        listed_in: str = _POLICY,
    ):
        super().__init__(directory, name)
        self._listed_in = listed_in
        self._open_snapshot, self._has_wide = open_snapshot, has_wide
        self._seen: tuple[int, int, bytes] | None = None
        self._soa: RRset | None = None

    def turn(self) -> float:
        """Load the zone from the store if it has changed; return the seconds until the next
        call."""
        try:
            with gc_pauses.without_collection():
                exists = self._read()
        except (DnsNodeError, OSError) as error:
            self._report_problem(str(error))
            return STORE_CHECK_S
        if exists:
            self._clear_problem()
        else:
            self._report_problem(
                "the cluster has no such zone, and it has neither file nor primaries. Create it, "
                f"or take it out of {self._listed_in}"
            )
        return STORE_CHECK_S

    def _read(self) -> bool:
        """Publish the zone if it has changed; return whether the zone exists."""
        with self._open_snapshot() as snapshot:
            header = snapshot.zone(self.apex)
            seen = None if header is None else (header.zone_id, header.serial, header.digest)
            if seen == self._seen:
                return header is not None
            # Copy the rows first: the snapshot must not stay open while the table is built.
            found = () if header is None else snapshot.stored_rows(header.zone_id, ROWS_AT_ONCE)
            packed = [zlib.compress(msgspec.msgpack.encode(rows), 1) for rows in found if rows]
        # The apex comes first.  A deleted zone has no rules, and keeps its last SOA.
        soa = parse_node(_unpack_rows(packed[0])[0][1])[SOA] if packed else self._soa
        if soa is not None:
            is_ours = header is None or not is_secondary(header)
            read = partial(read_stored_rules, self.apex, map(_unpack_rows, packed))
            self._publish(soa, read, may_be_wide=is_ours or self._has_wide)
        self._seen, self._soa = seen, soa
        return header is not None


def _unpack_rows(packed: bytes) -> list[StoredRow]:
    return msgspec.msgpack.decode(zlib.decompress(packed), type=list[tuple[bytes, bytes]])


class TransferFeed(Feed):
    """A policy zone transferred from its primaries, refreshed by its SOA timers (RFC 1034 section
    4.3.5). Rules that cover a whole public suffix are skipped unless *has_wide* is set."""

    def __init__(
        self,
        directory: Path,
        name: str,
        primaries: tuple[Primary, ...],
        key_path: str | None,
        refresh_max_s: float,
        *,
        has_wide: bool = False,
    ):
        super().__init__(directory, name)
        self._has_wide = has_wide
        self.primaries, self.key_path, self.refresh_max_s = primaries, key_path, refresh_max_s
        self._nodes: Nodes = {}
        self._refreshed_s = time.monotonic()
        self._timers: SoaTimers | None = None
        last = _last_table(table_path(directory, self.apex))
        self._serial = None if last is None else last.header.serial

    def turn(self) -> float:
        """Ask the primaries for the SOA serial, in order until one answers, and transfer the zone
        if it is newer. Return the seconds until the next call."""
        why = []
        for primary in self.primaries:
            try:
                key = read_key(self.key_path) if self.key_path else None
                serial = soa_serial(fetch_soa(self.apex, primary, key).rdata)
                if self._serial is None or is_later(serial, self._serial):
                    self._install(self._transfer(primary, key))
            except (BadKey, TransferError, InputError, OSError) as error:
                why.append(f"{primary}: {error}")
                continue
            self._refreshed_s = time.monotonic()
            self._clear_problem()
            return self._wait_s(3600 if self._timers is None else self._timers.refresh_s)
        age_s = time.monotonic() - self._refreshed_s
        if self._timers is not None and age_s > self._timers.expire_s:
            why.append("it has not been refreshed for longer than its SOA allows")
        self._report_problem("; ".join(why))
        return self._wait_s(60 if self._timers is None else self._timers.retry_s)

    def _transfer(self, primary: Primary, key: TsigKey | None) -> Nodes:
        if self._nodes:
            try:
                soa = self._nodes[self.apex][SOA]
                known = Record(self.apex, SOA, IN, soa.ttl_s, soa.rdatas[0])
                parts = transfer(self.apex, primary, key, known)
                nodes = build_zone(self._nodes, parts)
                verify_zone(self.apex, PlainNodes(nodes))
                return nodes
            except (BadTransfer, TransferError, InputError) as error:
                _log.info("IXFR of %s from %s failed, trying AXFR: %s", self.name, primary, error)
        nodes = build_zone({}, transfer(self.apex, primary, key))
        verify_zone(self.apex, PlainNodes(nodes))
        return nodes

    def _wait_s(self, wait_s: int) -> float:
        return max(REFRESH_MIN_S, min(float(wait_s), self.refresh_max_s))

    def _install(self, nodes: Nodes) -> None:
        soa = nodes[self.apex][SOA]
        read = partial(read_rules, self.apex, nodes.items())
        self._publish(soa, read, may_be_wide=self._has_wide)
        self._nodes, self._timers = nodes, soa_timers(soa.rdatas[0])
        self._serial = soa_serial(soa.rdatas[0])


class _Check(msgspec.Struct, frozen=True):
    """The last successful check of a list: its Unix time, the version found, the *digest* of that
    version's contents, and the last request to update all lists that had been made by then."""

    at_s: float = 0.0
    validators: Validators = Validators()
    digest: str = ""
    update_request: str = ""


class _Unquoted(SkippedRules):
    """Counts the skipped lines of a local file without quoting them: the account that named the
    file may have no right to read it."""

    def add(self, rule: str, why: str) -> None:
        """Count a skipped line."""
        self.count += 1
        self.reasons = ["the lines of local files are not shown"]


class ListFeed(Feed):
    """A list at an HTTP, HTTPS or file URL. A new version that has lost more than *loss_percent* of
    the rules is rejected, as it is probably truncated or a different page.

    A list on the web is checked *refresh_s* after the last check, even across restarts, and at once
    if *update_request* is new. *password* belongs to the user in *url*.
    """

    def __init__(
        self, directory: Path, name: str, url: str, refresh_s: float, loss_percent: int = 100, *,
        is_allow_list: bool = False, password: str | None = None, update_request: str = "",
    ):  # fmt: skip
        super().__init__(directory, name)
        self.url, self.refresh_s, self._loss_percent = url, refresh_s, loss_percent
        self._is_allow_list, self._is_local = is_allow_list, url.startswith("file:")
        self._password, self._update_request = password, update_request
        self._rejected: Validators | None = None
        """The version of a local file that was read in vain."""

    def first_wait_s(self) -> float:
        """Return the rest of the refresh time, or 0 if the list is due."""
        last = self._last_check()
        age_s = time.time() - last.at_s
        if self._is_local or last.update_request != self._update_request or age_s < 0:
            return 0.0
        return max(0.0, self.refresh_s - age_s)

    def turn(self) -> float:
        """Load the list unless it is unchanged; return the seconds until the next call."""
        try:
            (self._check_file if self._is_local else self._check_server)(self._last_check())
        except (OSError, ValueError) as error:
            self._report_problem(f"{self.url}: {getattr(error, 'strerror', '') or error}")
            return FILE_CHECK_S if self._is_local else min(self.refresh_s, LIST_RETRY_S)
        return FILE_CHECK_S if self._is_local else self.refresh_s

    def _last_check(self) -> _Check:
        """Return the last check; an empty one if its table is gone or of another edition."""
        table = _last_table(table_path(self.directory, self.apex))
        if table is not None and table.header.edition == EDITION:
            with suppress(OSError, msgspec.MsgspecError):
                octets = check_path(self.directory, self.apex).read_bytes()
                return msgspec.json.decode(octets, type=_Check)
        return _Check()

    def _check_server(self, last: _Check) -> None:
        if has_password(self.url) and self._password is None:
            raise ValueError("this node can't read its password; add the list again with it")
        with temporary_file(self.directory) as file:
            found = download(self.url, self._password or "", last.validators, file)
            digest = last.digest if found is None else self._install(file, last)
        self._note_check(found or last.validators, digest)

    def _check_file(self, last: _Check) -> None:
        rejected, self._rejected = self._rejected, None
        with open_local(self.url, self.directory.parent) as file:
            status = os.fstat(file.fileno())
            found = Validators(f"{status.st_ctime_ns} {status.st_size} {status.st_ino}")
            if found == last.validators:
                self._clear_problem()
            elif found == rejected:
                self._rejected = found
            else:
                try:
                    self._note_check(found, self._install(file, last))
                except ValueError:
                    self._rejected = found
                    raise

    def _note_check(self, validators: Validators, digest: str) -> None:
        check = _Check(time.time(), validators, digest, self._update_request)
        check_path(self.directory, self.apex).write_bytes(msgspec.json.encode(check))
        self._clear_problem()

    def _install(self, packed: BinaryIO, last: _Check) -> str:
        """Write the table for the list in *packed*, unless its contents are those of the *last*
        check. Return their digest."""
        with _READING, unpacked(packed, self.directory) as file:
            digest = hashlib.file_digest(cast(Any, file), "sha256").hexdigest()
            if digest != last.digest:
                file.seek(0)
                left_out = _Unquoted() if self._is_local else SkippedRules()
                with _new_table(self.directory, self.apex) as target:
                    count = self._write_list(
                        file, target, f"the list {self.url}", left_out,
                        is_allow_list=self._is_allow_list,
                    )  # fmt: skip
                    self._check_size(count)
                _log.info("the list %s has %d rules", self.url, count)
        return digest

    def _check_size(self, rules: int) -> None:
        """Raise ValueError if a new version with *rules* rules has lost too many compared with the
        current table."""
        last = _last_table(table_path(self.directory, self.apex))
        # Editions count rules differently.
        before = 0 if last is None or last.header.edition != EDITION else len(last)
        lost = before - rules
        if lost >= LOST_RULES_MIN and lost * 100 > self._loss_percent * before:
            raise ValueError(
                f"it has only {rules} rules now, and the last {before} stay in force. To accept "
                "it, take it out of every setting that has it, and add it again"
            )


def _last_table(path: Path) -> Table | None:
    """Return the rule table stored at *path*, or None if it is missing or invalid."""
    try:
        return open_table(path)
    except (OSError, ValueError):
        return None


def make_feed(directory: Path, entry: dict[str, Any], open_snapshot: OpenSnapshot) -> Feed:
    """Return the `Feed` for *entry*, an entry of ``zones`` in the JSON that this process was
    started with. *open_snapshot* opens a store snapshot, for zones in the store."""
    if "url" in entry:
        return ListFeed(
            directory,
            entry["name"],
            entry["url"],
            entry["refresh_max_s"],
            entry.get("loss_percent", 100),
            is_allow_list=entry.get("is_allow_list", False),
            password=entry.get("passwords", {}).get(entry["url"]),
            update_request=entry.get("update_request", ""),
        )
    if entry.get("file"):
        return FileFeed(directory, entry["name"], entry["file"])
    if not entry["primaries"]:
        has_wide, listed_in = entry.get("wide_rules", False), entry.get("listed_in", _POLICY)
        return StoreFeed(
            directory, entry["name"], open_snapshot, has_wide=has_wide, listed_in=listed_in
        )
    sources = Sources(*entry.get("sources", ()))
    primaries = tuple(Primary(host, port, None, sources) for host, port in entry["primaries"])
    return TransferFeed(
        directory, entry["name"], primaries, entry.get("tsig_key"), entry["refresh_max_s"],
        has_wide=entry.get("wide_rules", False),
    )  # fmt: skip


def main() -> int:
    """Keep the tables of the configured policy zones up to date until the parent process ends."""
    start = init_helper("dns-policy")
    logs.begin_helper_logging(start, "policy")
    directory = Path(start["directory"])
    store = SharedStore(Path(start["store"]))
    common = {"sources": start.get("sources", ())}
    if "passwords" in start:
        with open(start["passwords"], "rb") as file:
            common["passwords"] = json.load(file)
    feeds = [make_feed(directory, entry | common, store.snapshot) for entry in start["zones"]]
    remove_unused_tables(directory, {table_path(directory, feed.apex) for feed in feeds})
    threads = [threading.Thread(target=feed.run, name=feed.name) for feed in feeds]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    return 0


if __name__ == "__main__":
    sys.exit(main())
