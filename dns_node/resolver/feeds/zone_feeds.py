"""Keeps the tables of policy zones up to date: from a file, the store or primaries."""

import logging
import os
import re
import zlib
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Any, BinaryIO, Final

import msgspec

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import DnsNodeError, InputError
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.contents import read_text
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.node_row import parse_node
from dns_node.dns.zone.nodes import PlainNodes, StoredRow
from dns_node.dns.zone.owner import is_secondary
from dns_node.resolver.feeds.feeds import (
    FILE_CHECK_S,
    Feed,
    FeedContext,
    last_table,
    new_file,
    new_table,
)
from dns_node.resolver.feeds.list_sources import is_packed, temporary_file, unpacked
from dns_node.resolver.feeds.policy_tables import records_path, table_path
from dns_node.resolver.policy.list_text import read_pieces
from dns_node.resolver.policy.rpz_rules import SkippedRules, read_rules
from dns_node.resolver.policy.stored_rules import read_stored_rules
from dns_node.resolver.validator.whole_zone import verify_zone
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, suspension_key
from dns_node.system import gc_pauses
from dns_node.system.systemd_service import describe_file_error
from dns_node.transfers.client import Primary, TransferError, fetch_soa, transfer
from dns_node.transfers.parts import BadTransfer
from dns_node.transfers.tsig_key import BadKey, read_key
from dns_node.transfers.zone_copy import Nodes, build_zone
from dns_node.transports.source_addresses import Sources
from dns_node.wire.codes import IN
from dns_node.wire.messages import Record
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, soa_serial, soa_timers
from dns_node.wire.tsig import TsigKey

_POLICY: Final = "recursion.policy"
STORE_CHECK_S: Final = 0.5
"""The shortest time after which one of our own zones is read again."""

ROWS_AT_ONCE: Final = 1000

REFRESH_MIN_S: Final = 1.0

_HAS_SOA: Final = re.compile(r"^[^;#\n]*\sSOA\s", re.IGNORECASE | re.MULTILINE)

_log = logging.getLogger("dns_node.policy")

OpenSnapshot = Callable[[], AbstractContextManager[LmdbReader]]
"""Returns a store snapshot as a context manager; raises StoreError while there is no store."""


class FileFeed(Feed):
    """A policy zone in a file. The file is read as a zone file if it has an SOA record, and
    otherwise as a list of names to block, whose very broad rules need *has_wide*."""

    def __init__(self, context: FeedContext, name: str, path: str, *, has_wide: bool = False):
        super().__init__(context, name)
        self.path = path
        self._has_wide = has_wide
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
                with self._compile_alone():
                    self._load_zone(read_text(self.path))
            else:
                with (
                    self._compile_alone(),
                    open(self.path, "rb") as packed,
                    unpacked(packed, self.directory) as file,
                    new_table(self.directory, self.apex) as target,
                ):
                    subject, left_out = f"the list {self.path}", SkippedRules()
                    self._write_list(file, target, subject, left_out, may_be_wide=self._has_wide)
            self._clear_problem()
        except OSError as error:
            self._note_error(error)
            self._seen = None
            self._report_problem(f"{self.path}: {describe_file_error(error)}")
        except DnsNodeError as error:
            self._report_problem(str(error).partition("\n")[0])
        except ValueError as error:
            self._report_problem(f"{self.path}: {error}")
        return FILE_CHECK_S

    def _forget_version(self) -> None:
        self._seen = None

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
        context: FeedContext,
        name: str,
        open_snapshot: OpenSnapshot,
        *,
        has_wide: bool = False,
        listed_in: str = _POLICY,
    ):
        super().__init__(context, name)
        self._listed_in = listed_in
        self._open_snapshot, self._has_wide = open_snapshot, has_wide
        self._seen: tuple[int, int, bytes] | None = None
        self._soa: RRset | None = None

    def resume(self, age_s: float) -> None:
        """Take over the last table, so that it is emptied if the zone has been deleted since."""
        if (last := last_table(self._written_path())) is not None:
            self._soa = last.header.soa

    def turn(self) -> float:
        """Load the zone from the store if it has changed; return the seconds until the next
        call."""
        try:
            with gc_pauses.without_collection():
                exists = self._read()
        except (DnsNodeError, OSError) as error:
            self._needs_retry = True
            self._report_problem(error)
            return STORE_CHECK_S
        if exists:
            self._clear_problem()
        else:
            what = "the cluster has no such zone, and it has neither file nor primaries."
            how = Hint(f"take it out of {self._listed_in}", "remove it from the block lists")
            self._report_problem(AlarmText.of(what, " Create it, or ", how))
        return STORE_CHECK_S

    def _forget_version(self) -> None:
        self._seen = None

    def _read(self) -> bool:
        """Publish the zone if it has changed; return whether the zone exists."""
        with ExitStack() as stack:
            with self._open_snapshot() as snapshot:
                header = snapshot.zone(self.apex)
                if snapshot.value(suspension_key(self.apex)) == UNLISTED_SECONDARY_NOTE:
                    header = None  # Nothing would ever update or expire its rules.
                seen = None if header is None else (header.zone_id, header.serial, header.digest)
                if header is not None and seen == self._seen:
                    return True
                # Copy the rows first: the snapshot must not stay open while the table is built.
                copy = stack.enter_context(temporary_file(self.directory))
                found = () if header is None else snapshot.stored_rows(header.zone_id, ROWS_AT_ONCE)
                sizes = [copy.write(msgspec.msgpack.encode(rows)) for rows in found]
            # The apex comes first.  A deleted zone has no rules, and keeps its last SOA.
            soa = parse_node(next(_read_rows(copy, sizes))[0][1])[SOA] if sizes else self._soa
            if soa is not None:
                is_ours = header is None or not is_secondary(header)
                read = partial(read_stored_rules, self.apex, _read_rows(copy, sizes))
                with self._compile_alone():
                    self._publish(soa, read, may_be_wide=is_ours or self._has_wide)
        self._seen, self._soa = seen, None if header is None else soa
        return header is not None


def _read_rows(file: BinaryIO, sizes: list[int]) -> Iterator[list[StoredRow]]:
    """Yield the encoded batches of rows in *file*, which have these *sizes*."""
    file.seek(0)
    for size in sizes:
        yield msgspec.msgpack.decode(file.read(size), type=list[tuple[bytes, bytes]])


class TransferFeed(Feed):
    """A policy zone transferred from its primaries, refreshed by its SOA timers (RFC 1034 section
    4.3.5). Rules that cover a whole public suffix are skipped unless *has_wide* is set."""

    is_local = False

    def __init__(
        self,
        context: FeedContext,
        name: str,
        primaries: tuple[Primary, ...],
        key_path: str | None,
        refresh_max_s: float,
        *,
        has_wide: bool = False,
    ):
        super().__init__(context, name)
        self._has_wide = has_wide
        self.primaries, self.key_path, self.refresh_max_s = primaries, key_path, refresh_max_s
        self._refreshed_s = self._clock.monotonic()
        last = last_table(table_path(self.directory, self.apex))
        self._serial = None if last is None else last.header.serial
        self._timers = None if last is None else soa_timers(last.header.soa.rdatas[0])

    def resume(self, age_s: float) -> None:
        """Count the zone's expiry from the last successful refresh."""
        self._refreshed_s = self._clock.monotonic() - age_s

    def turn(self) -> float:
        """Ask the primaries for the SOA serial, in order until one answers, and transfer the zone
        if it is newer. Return the seconds until the next call."""
        why = []
        for primary in self.primaries:
            try:
                key = read_key(self.key_path) if self.key_path else None
                serial = soa_serial(fetch_soa(self.apex, primary, key, world=self._world).rdata)
                if self._serial is None or is_later(serial, self._serial):
                    self._install(self._transfer(primary, key))
            except (BadKey, TransferError, InputError, OSError) as error:
                why.append(f"{primary}: {error}")
                continue
            self._refreshed_s = self._clock.monotonic()
            self._clear_problem()
            return self._wait_s(3600 if self._timers is None else self._timers.refresh_s)
        age_s = self._clock.monotonic() - self._refreshed_s
        if self._timers is not None and age_s > self._timers.expire_s:
            why.append("it has not been refreshed for longer than its SOA allows")
        self._report_problem("; ".join(why))
        return self._wait_s(60 if self._timers is None else self._timers.retry_s)

    def _forget_version(self) -> None:
        self._serial = None

    def _stored_nodes(self) -> Nodes:
        """Return the records of the current table, or {} if they are missing or damaged."""
        with suppress(OSError, zlib.error, msgspec.DecodeError):
            octets = zlib.decompress(records_path(self.directory, self.apex).read_bytes())
            nodes = msgspec.msgpack.decode(octets, type=dict[WireName, dict[int, RRset]])
            if soa_serial(nodes[self.apex][SOA].rdatas[0]) == self._serial:
                return nodes
        return {}

    def _transfer(self, primary: Primary, key: TsigKey | None) -> Nodes:
        if stored := self._stored_nodes():
            try:
                soa = stored[self.apex][SOA]
                known = Record(self.apex, SOA, IN, soa.ttl_s, soa.rdatas[0])
                parts = transfer(self.apex, primary, key, known, world=self._world)
                nodes = build_zone(stored, parts)
                verify_zone(self.apex, PlainNodes(nodes))
                return nodes
            except (BadTransfer, TransferError, InputError) as error:
                _log.info("IXFR of %s from %s failed, trying AXFR: %s", self.name, primary, error)
        nodes = build_zone({}, transfer(self.apex, primary, key, world=self._world))
        verify_zone(self.apex, PlainNodes(nodes))
        return nodes

    def _wait_s(self, wait_s: int) -> float:
        return max(REFRESH_MIN_S, min(float(wait_s), self.refresh_max_s))

    def _install(self, nodes: Nodes) -> None:
        soa = nodes[self.apex][SOA]
        read = partial(read_rules, self.apex, nodes.items())
        with self._compile_alone():
            self._publish(soa, read, may_be_wide=self._has_wide)
        self._timers = soa_timers(soa.rdatas[0])
        self._serial = soa_serial(soa.rdatas[0])
        # Without this file, the next transfer is a full one.
        with suppress(OSError), new_file(records_path(self.directory, self.apex)) as file:
            file.write(zlib.compress(msgspec.msgpack.encode(nodes), level=1))


def make_zone_feeds(
    context: FeedContext, start: dict[str, Any], entries: list[dict[str, Any]]
) -> list[Feed]:
    """Return the feeds for *entries* of ``zones`` in *start*, the start description of
    `policy_feed`."""
    store = SharedStore(Path(start["store"]))
    sources = Sources(*start.get("sources", ()))
    return [_make_feed(context, entry, store.snapshot, sources) for entry in entries]


def _make_feed(
    context: FeedContext, entry: dict[str, Any], open_snapshot: OpenSnapshot, sources: Sources
) -> Feed:
    has_wide = entry.get("wide_rules", False)
    if entry.get("file"):
        return FileFeed(context, entry["name"], entry["file"], has_wide=has_wide)
    if not entry["primaries"]:
        listed_in = entry.get("listed_in", _POLICY)
        return StoreFeed(
            context, entry["name"], open_snapshot, has_wide=has_wide, listed_in=listed_in
        )
    primaries = tuple(Primary(host, port, None, sources) for host, port in entry["primaries"])
    return TransferFeed(
        context, entry["name"], primaries, entry.get("tsig_key"), entry["refresh_max_s"],
        has_wide=has_wide,
    )  # fmt: skip
