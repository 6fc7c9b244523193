"""The file in which all processes of a node keep the state of its trust anchors (RFC 5011).

Each process merges its changes into the file, so workers need neither the node process nor a
quorum. Release 1.2.0 had a file for each worker. Those files are read if the node's file is missing
or damaged, and are left in place for a downgrade.
"""

import fcntl
import logging
import os
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Final

import msgspec
from msgspec.structs import replace

from dns_node.diagnostics.json_checksum import add_checksum, strip_checksum
from dns_node.resolver.validator.anchors import ADD_HOLD_DOWN_S, Anchors, KeyState, Row
from dns_node.store.private_files import make_directory, replace_file, sync_directory, write_file

PATH: Final = "resolver/trust-anchors"

_log = logging.getLogger("dns_node.recursion")


class AnchorFile:
    """One process's copy of the file. Change `rows`, and then call `sync`."""

    def __init__(self, data_directory: Path):
        self._path = data_directory / PATH
        self.rows: frozenset[Row] = frozenset()
        self._saved = self.rows
        self._octets: bytes | None = None
        """The contents of the file at the last `sync`; None before the first."""

    def needs_sync(self) -> bool:
        """Return whether the file or `rows` have changed since the last `sync`."""
        try:
            return self.rows != self._saved or self._read() != self._octets
        except OSError:
            return True

    def sync(self, anchors: Anchors) -> None:
        """Merge the file into `rows`, and save the result durably. *anchors* say which keys are
        configured. If another process is writing, or OSError is raised, a later call saves it."""
        octets = self._read()
        if octets != self._octets:
            stored = frozenset(_parse(octets, self._path))
            if stored:
                self.rows = merge(self._saved, self.rows, stored)
            elif not self.rows:
                self.rows = self._import(anchors)
            self._saved, self._octets = stored, octets
        if self.rows != self._saved:
            self._write()

    def _read(self) -> bytes:
        try:
            return self._path.read_bytes()
        except FileNotFoundError:
            return b""

    def _write(self) -> None:
        octets = add_checksum(msgspec.json.encode(self.rows))
        folder = self._path.parent
        make_directory(folder)
        lock = os.open(folder, os.O_RDONLY)
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if self._read() != self._octets:
                return
            if not self._octets:
                sync_directory(folder.parent)
            elif not self._saved:
                write_file(self._path.with_suffix(".damaged"), self._octets)
            replace_file(self._path, octets)
            self._saved, self._octets = self.rows, octets
        except BlockingIOError:
            pass  # A stopped process must not block the others.
        finally:
            os.close(lock)

    def _import(self, anchors: Anchors) -> frozenset[Row]:
        found: frozenset[Row] = frozenset()
        for path in sorted(self._path.parent.glob("trust-anchors-*[0-9]")):
            try:
                rows = _parse(path.read_bytes(), path)
            except OSError as error:
                _log.warning("%s can't be read, and is ignored: %s", path, error)
                continue
            for zone in {row.zone for row in rows}:
                of_zone = [row for row in rows if row.zone == zone]
                found = merge((), _infer_signers(of_zone, anchors), found)
        return found


def merge(base: Iterable[Row], ours: Iterable[Row], theirs: Iterable[Row]) -> frozenset[Row]:
    """Return the three-way merge of *ours* and *theirs*, which both began as *base*. Revocations
    always prevail, and only pending keys are ever deleted."""
    before, *sides = (
        {(row.zone, row.dnskey): row for row in rows} for rows in (base, theirs, ours)
    )
    merged = set()
    for key in sides[0] | sides[1]:
        versions = [side[key] for side in sides if key in side]
        old = before.get(key)
        if versions == [old] and versions[0].is_pending:
            continue
        merged.add(max(versions, key=lambda row: _precedence(row, old)))
    return frozenset(merged)


def _precedence(row: Row, old: Row | None) -> tuple[float, ...]:
    was_configured = not row.signers
    return row.is_revoked, was_configured, row != old, row.is_accepted, -row.since_s


def _parse(octets: bytes, path: Path) -> list[Row]:
    try:
        return msgspec.json.decode(strip_checksum(octets or b"[]"), type=list[Row])
    except (ValueError, msgspec.MsgspecError) as error:
        _log.warning("%s is damaged, and is ignored: %s", path, error)
        return []


def _infer_signers(rows: Sequence[Row], anchors: Anchors) -> Iterator[Row]:
    """Convert the *rows* that a worker of 1.2.0 saved for one zone. They don't say where a key came
    from, so a key is kept only if it can have been learnt through a configured one."""
    configured = [row for row in rows if anchors.is_configured(row)]
    others = [row for row in rows if row not in configured and row.is_accepted]
    learnt = [row for row in others if any(_may_follow(row, each, rows) for each in configured)]
    was_last = not any(row.is_accepted for row in rows)
    for row in rows:
        if row.is_revoked or row in configured:
            yield replace(row, was_last=was_last)
    if not configured or any(row.state is KeyState.VALID and row not in learnt for row in others):
        return  # A key that is no longer configured may have introduced all the others.
    signers = frozenset(row.digest for row in configured)
    for row in rows:
        if row in learnt:
            yield replace(row, signers=signers, is_imported=True)
        elif row.is_pending and row not in configured:
            yield replace(row, signers=signers | {each.digest for each in learnt})


def _may_follow(row: Row, anchor: Row, rows: Sequence[Row]) -> bool:
    """Return whether the key in *row* can have been learnt through the key in *anchor*."""
    # Rows are in the order in which the keys were first seen, and keys seen together are sorted.
    between = [each.dnskey for each in rows[rows.index(row) : rows.index(anchor) + 1]]
    if between != sorted(between):
        return False
    if anchor.state is KeyState.VALID:
        return row.state is KeyState.VALID and row.since_s >= anchor.since_s + ADD_HOLD_DOWN_S
    if anchor.state is KeyState.MISSING:
        # A key that took the anchor's place within one response had no hold-down time.
        return row.since_s != anchor.since_s
    return anchor.is_revoked
