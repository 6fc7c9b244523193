"""One write transaction: a snapshot that sees its own writes, and the basic write operations.

The write operations maintain the digest of the store: the sum, modulo 2^256, of the SHA-256 of
every row of `zones` (whose header holds the digest of the zone's own rows), `kv`, `notes`, `files`,
`members`, `tokens` and `secrets`. The digest excludes rows that are kept for a limited time
(history, operations, stages, dead rows), so that each node may delete them at its own pace.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from itertools import islice
from typing import Any, Final, Self

from msgspec.structs import replace

from dns_node.config.private_zones import PRIVACY, PRIVATE_PREFIX
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.dnssec import nsec3
from dns_node.dns.zone import node_row
from dns_node.dns.zone.snapshot import (
    SUSPENDED,
    Overlay,
    SourceHeader,
    SourceKey,
    Tally,
    ZoneHeader,
)
from dns_node.store import layout, rows
from dns_node.store.audit import Audit, zone_ids
from dns_node.store.buffered_snapshot import BufferedSnapshot
from dns_node.store.entry_lists import (
    LISTS,
    MARK,
    ROWS_SINCE,
    Rows,
    has_rows,
    is_by_zone,
    is_row,
    remember,
    setting_of,
)
from dns_node.store.history import HistoryRow, compose_history
from dns_node.store.key_history import KeyHistory, compose_key_history, is_key_change
from dns_node.store.lifted_blocks import drop_lifted_blocks
from dns_node.store.setting_entries import ENTRY_PREFIX, LIST_NAME, with_entry
from dns_node.store.suspension import SUSPENSION_SINCE, parse_suspension_key, suspension_key
from dns_node.store.tallies import TallyBuilder
from dns_node.store.write_buffer import Summary, TableRows, WriteBuffer
from dns_node.store.zone_totals import KEY as TOTALS
from dns_node.store.zone_totals import compose_totals, parse_totals
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NSEC3, SOA

_NOTES_PER_BATCH: Final = 256
"""Number of notes that are held in memory at a time while they move to another table."""

_header_hash = lru_cache(maxsize=16)(layout.store_row_hash)
"""Cached, because each change of a zone replaces the header that the previous change wrote."""


@dataclass(frozen=True, slots=True)
class Writes:
    """The *rows* that a transaction has written, and its *summary* afterwards."""

    rows: TableRows
    summary: Summary
    concerns_cluster: bool


class WriteTransaction(BufferedSnapshot):
    """An atomic write transaction on the store.

    Every write raises StoreError when LMDB fails (disk full, map full); after that, only `abort` is
    allowed. As a context manager it commits, or aborts on an exception.
    """

    def __init__(self, buffer: WriteBuffer, on_end: Callable[[], None]):
        """Begin a transaction that writes through *buffer*; *on_end* is called once, at commit or
        abort."""
        self.buffer = buffer
        self._tables = buffer.tables
        self._on_end = on_end
        buffer.begin()
        self._transaction: Any = buffer
        self._put = buffer.put
        if buffer.summary is None:
            try:
                totals = parse_totals(self._get(TOTALS, self._tables.meta))
                buffer.summary = Summary(super().meta(), totals, super().key_history())
            except BaseException:
                buffer.abort()
                raise
        self._summary = buffer.summary
        self._continue_from(buffer.summary)
        self.concerns_cluster = False
        """Whether this transaction has written members, settings, secrets or accounts."""

    def _continue_from(self, state: Summary) -> None:
        self._meta, self._totals, self._key_history = state.meta, state.totals, state.key_history
        self._recorded, self._is_swept = state.recorded, state.is_swept
        self._digest_added = 0
        """The amount that has yet to be added to the digest in `_meta`."""

    def _summarize(self) -> Summary:
        return Summary(self.meta(), self._totals, self._key_history, self._recorded, self._is_swept)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None:
            self.commit()
        else:
            self.abort()

    def commit(self) -> None:
        """Make everything visible at once, with its data on disk.  After a StoreError, nothing has
        changed."""
        meta, totals, key_history = self.meta(), self._totals, self._key_history
        state = layout.compose_state(
            meta.revision,
            meta.applied_index,
            meta.applied_term,
            meta.next_zone_id,
            meta.history_horizon,
            meta.operations_horizon,
            meta.digest,
            meta.schema,
        )
        numbers: dict[bytes, bytes | None] = {b"state": state}
        if totals is not None and totals != self._summary.totals:
            numbers[TOTALS] = compose_totals(totals)
        if key_history is not self._summary.key_history:
            numbers[b"keys"] = compose_key_history(key_history)
        buffer = self._transaction
        buffer.summary = None  # If the commit fails, the next transaction asks LMDB.
        try:
            buffer.put_all([(self._tables.meta, numbers)], 0)
            buffer.commit()
        except StoreError:
            self.abort()
            raise
        buffer.summary = self._summarize()
        self._end()

    def abort(self) -> None:
        """Discard everything; never raises, and may be called twice."""
        if self._transaction is not None:
            self._transaction.abort()
            self._end()

    def roll_back(self) -> None:
        """Like `abort`, for a trial of changes that will soon read the same rows again."""
        if self._transaction is not None:
            if self._meta.schema != self._summary.meta.schema:
                self.buffer.forget_decoded()
            self._transaction.roll_back()
            self._end()

    def captured_writes(self) -> Writes | None:
        """Return the writes since `WriteBuffer.start_capture`; None if they can't be repeated."""
        if (captured := self.buffer.captured) is None:
            return None
        return Writes(list(captured.items()), self._summarize(), self.concerns_cluster)

    def repeat(self, writes: Writes) -> None:
        """Make *writes* again. The store must be exactly as it was when their capture started."""
        octets = sum(sum(map(len, filter(None, found.values()))) for _, found in writes.rows)
        self.buffer.put_all(writes.rows, octets)
        if writes.summary.meta.schema != self._meta.schema:
            self.buffer.forget_decoded()
        self._continue_from(writes.summary)
        self.concerns_cluster |= writes.concerns_cluster

    def _end(self) -> None:
        self._transaction = None
        self._on_end()

    def meta(self) -> rows.Meta:
        """Return the state of the store as a whole, including this transaction's changes."""
        if self._digest_added:
            total = int.from_bytes(self._meta.digest) + self._digest_added
            self._meta = replace(self._meta, digest=(total % node_row.DIGEST_MODULUS).to_bytes(32))
            self._digest_added = 0
        return self._meta

    def revision(self) -> int:
        """Return the revision, including a change in this transaction."""
        return self._meta.revision

    def key_history(self) -> KeyHistory:
        """Return the size and number of the history rows that change only the key-value store,
        including this transaction's."""
        return self._key_history

    def operations_recorded(self) -> int:
        """Return the total number of command outcomes ever stored, including expired ones."""
        return super().operations_recorded() if self._recorded is None else self._recorded

    def recorded_after(self, index: int) -> tuple[int, rows.Recorded]:
        """Return (index, row) of the first log entry after *index* that recorded outcomes. Such an
        entry must exist."""
        key = rows.compose_u64(index + 1)
        value = self._get(key, self._tables.recorded)
        if value is None:
            key, value = next(self.rows_of("recorded", key))
        return rows.parse_u64(key), rows.parse_recorded(value)

    # Write operations.  The rows of the `Summary` are kept in memory until the commit.

    def put_applied(self, index: int, term: int) -> None:
        """Record that the log is applied up to *index*, an entry of *term*."""
        self._meta = replace(self._meta, applied_index=index, applied_term=term)

    def put_revision(self, revision: int, next_zone_id: int) -> None:
        """Record the revision and the next free zone id."""
        self._meta = replace(self._meta, revision=revision, next_zone_id=next_zone_id)

    def put_digest(self, digest: bytes) -> None:
        """Replace the digest of a store that has lost rows."""
        self._meta = replace(self.meta(), digest=digest)

    def put_schema(self, schema: int) -> None:
        """Record that the cluster has switched to *schema*, and migrate the rows to it."""
        source, target = rows.notes_table(self._meta.schema), rows.notes_table(schema)
        if source != target:
            self._move_notes(source, target)
        if self._meta.schema < ROWS_SINCE <= schema:
            drop_lifted_blocks(self)
        moved = {
            name
            for name in LISTS
            if self.has_entry_rows(name) != has_rows(name, schema)
            or is_by_zone(name, self._meta.schema) != is_by_zone(name, schema)
        }
        lists = {name: value for name, value in self.settings() if name in moved}
        self.put_settings(dict.fromkeys(lists))
        self._meta = replace(self._meta, schema=schema)
        self.buffer.forget_decoded()
        self.put_settings(lists)
        if schema >= layout.CHECKSUMS_SINCE and not self.has_checksums:
            self._add_checksums()

    def _add_checksums(self) -> None:
        """Give every row a checksum, without vouching for zones that are damaged already."""
        doubtful: set[int] = set()
        for finding in Audit(self).zone_findings():
            self._tables.damage.report(finding.text)
            if finding.apex and (header := self.zone(finding.apex)):
                doubtful.update(zone_ids(header))
        self.buffer.add_checksums(set(map(layout.zone_id_prefix, doubtful)))

    def _move_notes(self, source: str, target: str) -> None:
        """Move all notes between two tables. Keys and values stay exactly as they are, because
        history rows and the preconditions of pending commands quote them."""
        prefix = rows.compose_key(rows.NOTE_PREFIX)
        while True:
            batch = islice(self.rows_of(source, prefix), _NOTES_PER_BATCH)
            notes = [(key, value) for key, value in batch if key.startswith(prefix)]
            if not notes:
                return
            for key, value in notes:
                self._set(source, key, None)
                self._set(target, key, value)

    def put_history_horizon(self, revision: int) -> None:
        """Forget the history before *revision*."""
        self._meta, self._is_swept = replace(self._meta, history_horizon=revision), False

    def put_operations_horizon(self, index: int) -> None:
        """Refuse unknown operation ids that were made before the log entry *index*."""
        self._meta, self._is_swept = replace(self._meta, operations_horizon=index), False

    def put_count_horizon(self, index: int) -> None:
        """Set the result of `count_horizon`."""
        self._put(b"counted", rows.compose_u64(index), self._tables.meta)

    def put_rows(
        self, zone_id: int, tally: Tally, changed: Mapping[WireName, Node | None]
    ) -> Tally:
        """Write the *changed* nodes under *zone_id*; a node that is None or empty is deleted.
        *tally* holds the zone's counts and digest before the change. Return the updated tally."""
        tallying = TallyBuilder(tally)
        names = self._tables.names
        is_new = not tally.names and zone_id >= self._meta.next_zone_id
        for owner, node in changed.items():
            key = layout.compose_name_key(zone_id, owner)
            old = None if is_new else self._get(key, names)
            if old is not None:
                tallying.take(key, old)
            if node:
                row = node_row.compose_node(owner, node)
                tallying.put(key, row)
                self._put(key, row, names)
            elif old is not None:
                self._delete(key, names)
            self._list_hashes(zone_id, owner, old, node)
        for owner, node in changed.items():
            if node and SOA in node:  # Every change of the zone reads its apex.
                self._remember_node(zone_id, owner, node)
        return tallying.result()

    def put_overlay(
        self,
        header: ZoneHeader,
        overlay: Overlay,
        edited: Mapping[WireName, Node],
        published: Mapping[WireName, Node],
    ) -> ZoneHeader:
        """Write nodes into *overlay*, which holds the extra records of a view or of the zone's
        pools. *edited* are the nodes as users entered them, and *published* the nodes as they are
        served.

        Return the zone's *header* with the overlay updated, or removed if it has no rows left.
        """
        overlay = Overlay(
            overlay.name,
            overlay.zone_id,
            self.put_rows(overlay.zone_id, overlay.edited, edited),
            self.put_rows(overlay.published_id, overlay.published, published),
        )
        overlays = [each for each in header.overlays if each.name != overlay.name]
        overlays += [overlay] if overlay.edited.names or overlay.published.names else []
        return replace(header, overlays=tuple(sorted(overlays, key=lambda e: e.name)))

    def put_staged_rows(self, stage: rows.StageHeader, nodes: Mapping[WireName, Node]) -> Tally:
        """Write *nodes* into *stage*, a zone's contents that are being uploaded over several log
        entries. An empty node is deleted. Return the updated counts and digest of the staged
        rows."""
        tallying = TallyBuilder(stage.tally)
        names = self._tables.names
        for owner, node in nodes.items():
            key = layout.compose_name_key(stage.zone_id, owner)
            old = self._get(key, names)
            if old is not None:
                tallying.take(key, old)
            shadow = layout.compose_name_key(stage.shadow_zone_id, owner)
            copies = (key, shadow) if stage.shadow_zone_id else (key,)
            if node:
                row = node_row.compose_node(owner, node)
                tallying.put(key, row)
                for each in copies:
                    self._put(each, row, names)
            elif old is not None:
                for each in copies:
                    self._delete(each, names)
            self._list_hashes(stage.zone_id, owner, old, node)
        return tallying.result()

    def put_new_rows(self, rows: list[tuple[bytes, bytes]]) -> None:
        """Bulk-insert encoded *rows* into table `names`. The keys must be sorted and must not exist
        yet. The caller maintains the tally."""
        self._transaction.put_new(rows, self._tables.names)

    def _list_hashes(
        self, zone_id: int, owner: WireName, old: bytes | None, node: Node | None
    ) -> None:
        """Update the list of hashes of NSEC3 records; *old* is the previous row."""
        was_listed = old is not None and old[0] & node_row.FLAG_NSEC3
        if not was_listed and (not node or NSEC3 not in node):
            return
        before = nsec3.listed_names(owner, node_row.parse_node(old) if old else None)
        after = nsec3.listed_names(owner, node)
        for name in before ^ after:
            key = layout.compose_name_key(zone_id | nsec3.LIST_BIT, name)
            if name in after:
                self._put(key, b"", self._tables.names)
            else:
                self._delete(key, self._tables.names)

    def put_untallied_rows(self, zone_id: int, changed: Mapping[WireName, Node | None]) -> None:
        """Like `put_rows`, but without computing counts and a digest. Used for the stored copy of a
        zone file's last import, whose digest the caller already has."""
        names = self._tables.names
        for owner, node in changed.items():
            key = layout.compose_name_key(zone_id, owner)
            if node:
                self._put(key, node_row.compose_node(owner, node), names)
            else:
                self._delete(key, names)

    def put_zone(self, apex: WireName, header: ZoneHeader | None) -> None:
        """Write *header* as the header of the zone at *apex*, so that its rows are served. If
        *header* is None, remove the zone. The flag `SUSPENDED` is taken from the zone's note."""
        if header is not None and self.meta().schema >= SUSPENSION_SINCE:
            has_note = self.value(suspension_key(apex)) is not None
            if has_note != header.is_suspended:
                header = replace(header, flags=header.flags ^ SUSPENDED)
        value = None if header is None else layout.compose_zone(header)
        old = self._set("zones", layout.compose_zone_key(apex), value)
        if old != value:
            self._remember_zone(apex, header)
        if self._totals is not None:
            self._totals = self._totals.after(old, value)

    def put_source(self, key: SourceKey, header: SourceHeader | None) -> None:
        """Write the header of a managed zone file, or delete it (None)."""
        value = None if header is None else layout.compose_source(key, header)
        self._set("files", layout.compose_source_key(key), value)

    def put_value(self, key: str, value: str | None) -> None:
        """Set *key* in the key-value store or the notes; a *value* of None deletes it."""
        octets = None if value is None else value.encode()
        self._set(self._table_of(key), rows.compose_key(key), octets)
        if (apex := parse_suspension_key(key)) and (header := self.zone(apex)):
            self.put_zone(apex, header)

    def put_setting(self, name: str, value: str | None) -> None:
        """Set a cluster setting, or restore its default (None)."""
        self.put_settings({name: value})

    def put_settings(self, values: Mapping[str, str | None]) -> None:
        """Write settings, entries of `reverse_records` and rows of lists, given by their names."""
        whole: dict[str, str | None] = {}
        lists: dict[str, dict[str, str | None]] = {}
        for name, value in values.items():
            if name.startswith(ENTRY_PREFIX):
                stored = whole.get(LIST_NAME, self.setting(LIST_NAME))
                whole[LIST_NAME] = with_entry(stored, name, value)
            elif is_row(name):
                lists.setdefault(setting_of(name), {})[name] = value
            elif name.startswith(PRIVATE_PREFIX):
                self._put_private(name, value)
            else:
                whole[name] = value
        for name, value in whole.items():
            if self.has_entry_rows(name):
                self._put_entries(name, self.entry_list(name).rows_for(value, self._meta.schema))
            else:
                self._put_setting_row(name, value)
        for name, changed in lists.items():
            self._put_entries(name, changed)

    def _put_private(self, name: str, value: str | None) -> None:
        digest = int(self.setting(PRIVACY) or "0", 16)
        for each in filter(None, (self.setting(name), value)):
            digest ^= layout.store_row_hash(b"kv", name.encode(), each.encode())
        self._put_setting_row(name, value)
        self._put_setting_row(PRIVACY, f"{digest:x}" if digest else None)

    def _put_entries(self, name: str, changed: Rows) -> None:
        entries = self.entry_list(name).with_rows(changed)
        for row_name, value in changed.items():
            self._put_setting_row(row_name, value)
        self._put_setting_row(name + MARK, entries.version)
        remember(entries)

    def _put_setting_row(self, name: str, value: str | None) -> None:
        self.concerns_cluster = True
        key = rows.compose_setting_key(name)
        self._set("kv", key, None if value is None else value.encode())

    def put_member(self, node: str, member: rows.Member | None) -> None:
        """Write the row of a member, or delete it (None)."""
        self.concerns_cluster = True
        value = None if member is None else rows.compose_row(member)
        self._set("members", b"m" + node.encode(), value)

    def put_token(self, token: bytes, row: rows.TokenRow | None) -> None:
        """Write a join token, or delete it (None)."""
        value = None if row is None else rows.compose_token(row)
        self._set("tokens", b"t" + token, value)

    def put_keyring(self, keyring: rows.Keyring) -> None:
        """Write the cluster's keyring."""
        self._set("secrets", b"k", rows.compose_row(keyring))

    def put_secret(self, name: str, sealed: str | None) -> None:
        """Set a secret, or delete it (None)."""
        self.concerns_cluster = True
        self._set("secrets", b"s" + name.encode(), None if sealed is None else sealed.encode())

    def put_account(self, name: str, account: rows.AccountRow | None) -> None:
        """Write an account, or delete it (None)."""
        self.concerns_cluster = True
        if account is not None and self._meta.schema < rows.SESSION_DETAILS_SINCE:
            # Members of the previous release must store the same octets.
            pairs = tuple((each.cookie_hash, each.until_ms) for each in account.sessions)
            account = replace(account, sessions=pairs)
        value = None if account is None else rows.compose_row(account)
        self._set("secrets", b"a" + name.encode(), value)

    def put_cluster_uuid(self, cluster_uuid: str) -> None:
        """Record the cluster that this store belongs to."""
        self._put(b"cluster", cluster_uuid.encode(), self._tables.meta)
        self._meta = replace(self._meta, cluster_uuid=cluster_uuid)

    def put_history(self, row: HistoryRow) -> None:
        """Write the history row of one revision."""
        self._tables.recent_changes.note(row)
        value = compose_history(row)
        self._put(rows.compose_u64(row.revision), value, self._tables.history)
        if is_key_change(row):
            self._key_history = self._key_history.with_row(value)

    def replace_history(self, old: HistoryRow, new: HistoryRow) -> None:
        """Overwrite the stored history row *old*."""
        if is_key_change(old):
            self._key_history = self._key_history.with_row(compose_history(old), -1)
        self.put_history(new)

    def drop_renewal(self, revision: int) -> None:
        """Delete the history row of *revision*, which has only renewed signatures."""
        self._put(rows.compose_u64(revision), None, self._tables.history)
        horizon = max(revision + 1, self.renewals_horizon())
        self._put(b"renewals", rows.compose_u64(horizon), self._tables.meta)

    def put_key_history(self, numbers: KeyHistory) -> None:
        """Record the size and number of the history rows that change only the key-value store."""
        self._key_history = numbers

    def put_operation(self, operation_id: bytes, row: rows.OperationRow) -> None:
        """Store the outcome of a command, so that a retry with *operation_id* can return it."""
        self._put(operation_id, rows.compose_row(row), self._tables.operations)

    def put_recorded(self, index: int, recorded: rows.Recorded) -> None:
        """Store the ids of the commands in log entry *index*, to expire their outcomes later."""
        self._put(rows.compose_u64(index), rows.compose_row(recorded), self._tables.recorded)
        self._recorded = recorded.total

    def reduce_recorded(self, index: int, recorded: rows.Recorded) -> None:
        """Overwrite the row of the earlier log entry *index*. An empty row is deleted, unless it is
        the last one, which holds the total."""
        is_needed = recorded.operation_ids or recorded.total == self.operations_recorded()
        value = rows.compose_row(recorded) if is_needed else None
        self._put(rows.compose_u64(index), value, self._tables.recorded)

    def put_retired_serial(self, apex: WireName, serial: int) -> None:
        """Record the last serial of a zone that is being removed."""
        self._put(layout.compose_zone_key(apex), rows.compose_u32(serial), self._tables.retired)

    def put_dead(self, zone_id: int, dead: rows.DeadZone | None) -> None:
        """Record in *dead* that the rows under *zone_id* belong to a deleted or replaced zone. If
        *dead* is None, remove that record."""
        key = rows.compose_u32(zone_id)
        if dead is None:
            self._delete(key, self._tables.dead)
        else:
            self._put(key, rows.compose_row(dead), self._tables.dead)
            self._is_swept = False

    def put_stage(self, stage: bytes, header: rows.StageHeader | None) -> None:
        """Write the *header* of *stage*, an upload that spans several log entries. If *header* is
        None, delete the stage with its slices."""
        stages = self._tables.stages
        if header is not None:
            self._put(rows.compose_stage_key(stage), rows.compose_row(header), stages)
            return
        value = self._get(rows.compose_stage_key(stage), stages)
        if value is not None:
            for number in range(rows.parse_stage(value).slices):
                self._delete(rows.compose_stage_key(stage, number), stages)
            self._delete(rows.compose_stage_key(stage), stages)

    def put_stage_slice(self, stage: bytes, number: int, octets: bytes) -> None:
        """Write piece *number* of the large command that is uploaded under the name *stage*."""
        self._put(rows.compose_stage_key(stage, number), octets, self._tables.stages)

    def delete_rows(self, table: str, keys: list[bytes]) -> None:
        """Delete the rows with *keys* from *table*. No digest or record count is updated, so the
        rows must not be covered by one."""
        self.buffer.put_all([(getattr(self._tables, table), dict.fromkeys(keys))], 0)

    def _set(self, table: str, key: bytes, value: bytes | None) -> bytes | None:
        """Write or delete (None) a row and update the store's digest; return the old value."""
        handle = getattr(self._tables, table)
        old = self._get(key, handle)
        if old == value:
            return old
        row_hash = _header_hash if table == "zones" else layout.store_row_hash
        if old is not None:
            self._digest_added -= row_hash(table.encode(), key, old)
        if value is None:
            self._delete(key, handle)
        else:
            self._digest_added += row_hash(table.encode(), key, value)
            self._put(key, value, handle)
        return old

    def _delete(self, key: bytes, table: Any) -> None:
        self._put(key, None, table)
