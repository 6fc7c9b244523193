"""Plans the changes that lower a zone's TTLs and put them back.

UNDO can't put them back once the records have changed, so the old TTLs are saved in notes. The
`Lowering` is at the zone's `ttls_key`. The zone and each view also have a JSON object that maps
"NAME TYPE" to the old TTL, split over numbered keys. These keys follow a renamed view.

The TTL of the SOA record limits the negative TTL (RFC 2308 section 3), so MINIMUM stays as it is.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Annotated, Final, NamedTuple

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.note_keys import (
    is_ttls_key,
    record_key,
    search_ttls_notes,
    ttls_key,
)
from dns_node.cluster.operations.note_values import derived_in, parse_note
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.owner import Cluster, is_upload, owner_of
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.validation import (
    PendingChange,
    only_for,
    rewrite,
)
from dns_node.service.keys.zone_keys import time_text
from dns_node.service.known_views import view_overlays
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Edits
from dns_node.store.cached_ttls import find_old_ttls
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import VALUE_OCTETS_MAX
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, DS, PTR, A

RRSETS_MAX: Final = 4500
"""Leaves room for the notes among the edits of one change."""
_NAMED_MAX: Final = 10
_KEPT_TYPES: Final = OF_SIGNER | {DS, HIDDEN}
"""The waits of key rollovers rely on the TTLs of DNSKEY and DS records."""
_Ttl = Annotated[int, msgspec.Meta(ge=0, le=TTL_S_MAX)]


class Lowering(msgspec.Struct, frozen=True):
    """The low TTLs that were asked for, the longest old TTL, and when the old TTLs run out."""

    ttls_s: tuple[int, ...] = ()
    longest_s: _Ttl = 0
    expire_at_ms: Annotated[int, msgspec.Meta(ge=0, lt=1 << 47)] = 0


class _Saved(msgspec.Struct, frozen=True):
    ttls_s: dict[str, _Ttl] = {}


class _Entry(NamedTuple):
    view_name: str
    owner: WireName
    rrset: RRset

    @property
    def subject(self) -> str:
        return f"{name_text(self.owner)} {type_text(self.rrset.rrtype)}"


def read_lowering(snapshot: LmdbReader, apex: WireName, now: SigningTime) -> Lowering:
    """Return how the TTLs of the zone at *apex* are lowered, by any change. Call it in a thread."""
    noted = parse_note(snapshot.value(ttls_key(apex)), Lowering)
    end_ms, _ = find_old_ttls(snapshot, apex, now)
    if end_ms <= max(now.ms, noted.expire_at_ms):
        return noted
    return Lowering(noted.ttls_s, max(noted.longest_s, (end_ms - now.ms) // 1000), end_ms)


class ZoneTtls:
    """Plans one change of the TTLs of the zone at *apex*."""

    def __init__(
        self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader, default_ttl_s: int
    ):
        self._snapshot, self._apex, self._header = snapshot, apex, header
        # A record that is removed and added again gets the default TTL.
        low_ttls_s = parse_note(snapshot.value(ttls_key(apex)), Lowering).ttls_s
        self._temporary_ttls_s = {*low_ttls_s, default_ttl_s}
        self._notes = dict(search_ttls_notes(snapshot, apex))
        self._zone_ids = {"": header.zone_id} | {
            each.name: each.zone_id for each in view_overlays(header)
        }
        self._saved = {view_name: self._read_saved(view_name) for view_name in self._zone_ids}

    def lower(self, ttl_s: int, now: SigningTime) -> Edits:
        """Return the edits that lower all longer TTLs to *ttl_s*. Raises ActionError."""
        operations, derived, longest_s = [], [], 0
        for entry in (each for each in self._entries() if each.rrset.ttl_s > ttl_s):
            if self._is_derived(entry):
                derived.append(entry)
                continue
            saved, old_s = self._saved[entry.view_name], entry.rrset.ttl_s
            if entry.subject not in saved or old_s not in self._temporary_ttls_s:
                saved[entry.subject] = old_s
            if sum(map(len, self._saved.values())) > RRSETS_MAX:
                what = f"The zone has more than {RRSETS_MAX:,} record sets to lower."
                raise ActionError.of(Code.INVALID, what, "Export it, edit the TTLs, and load it.")
            operations.append(self._with_ttl(entry, ttl_s))
            longest_s = max(longest_s, old_s)
        lowering, notes = read_lowering(self._snapshot, self._apex, now), self._notes
        if operations:
            lowering = Lowering(
                tuple(sorted({*lowering.ttls_s, ttl_s})),
                max(lowering.longest_s, longest_s),
                max(lowering.expire_at_ms, now.ms + 1000 * longest_s),
            )
            notes = dict(self._compose_notes(lowering))
        messages = [*self._describe(lowering), *_warn("pools and automatic PTR records", derived)]
        return self._edits(operations, notes, messages)

    def restore(self) -> Edits:
        """Return the edits that put the saved TTLs back, except where somebody has set another."""
        operations, kept = [], []
        for entry in self._entries() if self._notes else ():
            ttl_s = entry.rrset.ttl_s
            old_s = self._saved[entry.view_name].get(entry.subject, ttl_s)
            if old_s == ttl_s or self._is_derived(entry):
                continue
            if ttl_s in self._temporary_ttls_s:
                operations.append(self._with_ttl(entry, old_s))
            else:
                kept.append(entry)
        return self._edits(operations, {}, [*_warn("records that got another TTL meanwhile", kept)])

    def _entries(self) -> Iterator[_Entry]:
        for view_name, zone_id in self._zone_ids.items():
            for owner, node in self._snapshot.walk(zone_id):
                for rrtype, rrset in node.items():
                    follows_alias = ALIAS in node and rrtype in (A, AAAA)
                    if rrtype not in _KEPT_TYPES and not follows_alias:
                        yield _Entry(view_name, owner, rrset)

    def _is_derived(self, entry: _Entry) -> bool:
        view_name, owner, rrset = entry
        if rrset.rrtype == PTR:
            key = record_key(self._apex, owner, PTR, view_name)
            return bool(key and derived_in(self._snapshot.value(key)))
        pools = self._header.overlay(POOLS)
        node = self._snapshot.node(pools.zone_id, owner) if pools else None
        pool = parse_pool(node.get(POOL)) if node else None
        members = pool.members if pool else ()
        return any((each.view, each.rrtype) == (view_name, rrset.rrtype) for each in members)

    def _with_ttl(self, entry: _Entry, ttl_s: int) -> Operation:
        view_name, owner, rrset = entry
        if view_name:
            return PutInOverlay(
                self._apex, view_name, ((owner, rrset.rrtype, rrset.with_ttl(ttl_s)),)
            )
        written = rrset.spelled_owner or owner
        return Replace.of(written, rrset.rrtype, ttl_s, rrset.written_rdatas, apex=self._apex)

    def _read_saved(self, view_name: str) -> dict[str, int]:
        prefix = f"{ttls_key(self._apex, view_name)}part"
        parts = (value for key, value in self._notes.items() if key.startswith(prefix))
        return parse_note("".join(parts), _Saved).ttls_s

    def _compose_notes(self, lowering: Lowering) -> Iterator[tuple[str, str]]:
        yield ttls_key(self._apex), msgspec.json.encode(lowering).decode()
        for view_name, saved in self._saved.items():
            text = msgspec.json.encode(_Saved(saved)).decode() if saved else ""
            for number, at in enumerate(range(0, len(text), VALUE_OCTETS_MAX)):
                key = f"{ttls_key(self._apex, view_name)}part{number:03}"
                yield key, text[at : at + VALUE_OCTETS_MAX]

    def _edits(
        self, records: Sequence[Operation], notes: Mapping[str, str], messages: Sequence[Message]
    ) -> Edits:
        operations = (
            *records,
            *(PutKey(key, value) for key, value in notes.items() if value != self._notes.get(key)),
            *(DeleteKey(key) for key in self._notes if key not in notes),
        )
        unchanged = ZoneIs(self._apex, self._header.zone_id, self._header.serial)
        return Edits(operations, (unchanged,), loss=NO_LOSS, notes=tuple(messages))

    def _describe(self, lowering: Lowering) -> Iterator[Message]:
        if not lowering.expire_at_ms:
            return
        text = "the old TTLs, of up to {ttl:number} seconds, run out of caches by {time:public}."
        yield Message.note(
            "old_ttls", text, ttl=lowering.longest_s, time=expiry_text(lowering.expire_at_ms)
        )
        owner = owner_of(self._header)
        if not isinstance(owner, Cluster) and not is_upload(owner, self._apex):
            text = (
                "a change in the zone's file or panel brings its TTLs back; then lower them again."
            )
            yield Message.warning("ttls_of_source", text)


def expiry_text(expire_at_ms: int) -> str:
    """Format the time when the old TTLs run out, rounded up to the minute."""
    return time_text(expire_at_ms + 59_999)


def _warn(kind: str, kept: Sequence[_Entry]) -> Iterator[Message]:
    if kept:
        names = ", ".join(dict.fromkeys(each.subject for each in kept[:_NAMED_MAX]))
        if len(kept) > _NAMED_MAX:
            names += f" and {len(kept) - _NAMED_MAX:,} more"
        # The actions require the right to read the whole zone.
        text = "{kind:public} are left as they are: {names:public}"
        yield Message.warning("ttls_kept", text, kind=kind, names=names)


@rewrite
@only_for(PutKey)
def restart_wait(change: PendingChange) -> Edits:
    """Count the old TTLs from now if UNDO lowers them again, since they were served meanwhile."""
    operations = tuple(_restarted(change, each) for each in change.edits.operations)
    return replace(change.edits, operations=operations)


def _restarted(change: PendingChange, operation: Operation) -> Operation:
    if not isinstance(operation, PutKey) or not is_ttls_key(operation.key):
        return operation
    lowering = parse_note(operation.value, Lowering)
    if not lowering.longest_s or change.snapshot.value(operation.key) is not None:
        return operation
    lowering = Lowering(
        lowering.ttls_s, lowering.longest_s, change.now_ms + 1000 * lowering.longest_s
    )
    return PutKey(operation.key, msgspec.json.encode(lowering).decode())
