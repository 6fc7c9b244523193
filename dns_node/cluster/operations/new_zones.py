"""Fast path that evaluates a batch of zone file imports for new zones in the native module.

`zone_files` and `finalize` are the reference implementation, and handle every command that this
path declines.
"""

from typing import Final

import msgspec

from dns_node.cluster.operations.command import Applied, Command, Outcome
from dns_node.cluster.operations.effects import Effects, SourceChange, ZoneChange
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey, ZoneHeader
from dns_node.native_module import find_module
from dns_node.store.history import FileEvent, HistoryRow, ZoneDiff
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

NO_ZONE: Final = -1
"""The value reported in place of the serial for a zone that does not exist."""

NODE_MAX: Final = 60
PATH_MAX: Final = 1000
"""Maximum lengths, in characters, of a node id and of a zone file's path on the fast path. Longer
texts might exceed the store's limits, which are in octets."""

_Tally = tuple[int, int, int, int, int, bytes]
"""A zone's numbers of names, records, zone cuts, DNAMEs and wildcards, and its digest."""
_encoder = msgspec.msgpack.Encoder()


def evaluate_new_zones(snapshot: StoreSnapshot, command: Command) -> tuple[Outcome, Effects] | None:
    """Return the outcome and effects of *command*, or None if the fast path does not apply.

    It applies if the command only imports previously unknown files, for zones that are new or stay
    unchanged.  A result implies that the operations are well-formed; the caller still has to check
    rights and preconditions.
    """
    if not isinstance(command.operations[0], Import):
        return None  # The common case.
    imports = [each for each in command.operations if isinstance(each, Import) and _is_plain(each)]
    native = find_module()
    if len(imports) != len(command.operations) or native is None or command.candidates:
        return None
    if len({each.source.origin for each in imports}) != len(imports):
        return None
    meta, limits = snapshot.meta(), zone_limits(snapshot)
    composed = native.compose_new_zones(
        _encoder.encode([(each.source.origin, each.adds) for each in imports]),
        [2 if each.mode == "new" else 1 for each in imports],
        meta.next_zone_id, limits.records_per_type, limits.types_per_name,
    )  # fmt: skip
    if composed is None or any(snapshot.source(each.source) is not None for each in imports):
        return None
    fresh = [each.source.origin for each in imports if each.mode == "new"]
    if any(snapshot.zone(apex) is not None for apex in fresh) or _is_below_signed(snapshot, fresh):
        return None
    revision = meta.revision + 1
    effects = Effects(revision, next_zone_id=meta.next_zone_id, new_rows=composed[0])
    diffs = []
    for change, (serial, negative_ttl_s, tally) in zip(imports, composed[1], strict=True):
        digest, source_id = tally[-1], effects.next_zone_id
        if change.digest not in (b"", digest):
            return None
        header = SourceHeader(source_id, digest, revision, change.is_listed)
        effects.sources.append(SourceChange(change.source, header, {}))
        effects.next_zone_id += 1
        if change.mode == "new":
            last = snapshot.retired_serial(change.source.origin)
            if last not in (None, serial) and not is_later(serial, last):
                return None
            diffs.append(_add_zone(effects, change.source, serial, negative_ttl_s, tally))
    effects.history = HistoryRow(
        revision, command.proposed_at_ms, command.interface, command.actor, command.reason,
        tuple(diffs), others=tuple(str(FileEvent(each.source, each.mode)) for each in imports),
        node=command.node,
    )  # fmt: skip
    return Applied(revision, True, tuple((diff.apex, diff.serial_after) for diff in diffs)), effects


def _add_zone(
    effects: Effects, source: SourceKey, serial: int, negative_ttl_s: int, tally: _Tally
) -> ZoneDiff:
    names, records, cuts, dnames, wildcards, digest = tally
    header = ZoneHeader(
        effects.next_zone_id, serial, 0, "primary", negative_ttl_s, names, records, cuts, dnames,
        wildcards, digest, source.path,
    )  # fmt: skip
    effects.next_zone_id += 1
    effects.zones.append(ZoneChange(source.origin, header, None))
    return ZoneDiff(source.origin, NO_ZONE, serial, 0, header.zone_id)


def _is_plain(change: Import) -> bool:
    """Return whether the import *change* qualifies for the fast path.

    It must come from a node's zone file and only add records. It must also either create a zone
    whose serial the file states, or only record the file's contents without changing the zone (mode
    ``adopt``).
    """
    source = change.source
    creates_zone = change.mode == "adopt" or (change.mode == "new" and change.has_serial)
    is_right = 0 < len(source.node) <= NODE_MAX and len(source.path) <= PATH_MAX
    return creates_zone and is_right and not change.removes and not change.respelled


def _is_below_signed(snapshot: StoreSnapshot, apexes: list[WireName]) -> bool:
    """Return whether one of *apexes* is in a signed zone."""
    above = dict.fromkeys(parent(apex) for apex in apexes if apex != ROOT)
    zones = {zone[0]: zone[1] for zone in map(snapshot.enclosing_zone, above) if zone is not None}
    return any(is_signed(snapshot.node(zone.zone_id, apex)) for apex, zone in zones.items())
