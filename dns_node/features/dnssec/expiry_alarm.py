"""Raises an alarm before a zone's signatures expire, mainly for zones signed elsewhere."""

import time
from collections.abc import Iterator
from typing import Final, Protocol

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.dns.zone import node_row
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.alarms import AlarmKind, Alarms, Place, Subject
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.store import layout
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName

EXPIRING: Final = AlarmKind("signatures", place=Place("dnssec"))
MORE_EXPIRING: Final = AlarmKind("signatures others", place=Place("zones")).about()

WARNING_S: Final = 3 * 86_400
"""How far ahead of a signature's expiration the alarm is raised."""

ROWS_PER_LOOK: Final = 200
"""Number of zones and owner names read per step. A step blocks the reactor for a few
milliseconds."""

ROUND_S: Final = 600.0
"""Interval between scans of all zones while the store is unchanged."""

NAMED_MAX: Final = 20
"""Maximum number of zones with an individual alarm; one further alarm counts the rest."""


_HALF: Final = 1 << 31
_MASK: Final = (1 << 32) - 1


class RowsSnapshot(Protocol):
    """The methods of a store snapshot that the scan for expiring signatures needs."""

    def revision(self) -> int:
        """Return the number of the last change."""
        ...

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        ...

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*."""
        ...

    def rows_of(self, table: str, start: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """Yield (key, value) of a table from *start* on."""
        ...


class SignatureWatch:
    """Scans all zones incrementally for expiring signatures. Each version of a signed zone,
    identified by its digest, is read only once."""

    def __init__(self, alarms: Alarms):
        self._alarms = alarms
        self._ends_s: dict[WireName, tuple[bytes, int]] = {}
        """For each signed zone, its digest and its earliest signature expiration."""
        self._raised: set[str] = set()
        self._round = -1, 0.0
        self.has_work = True
        """Whether the last `look` found anything to scan."""
        self._is_looking = False
        self._zone_key = self._owner_key = b""
        self._zone: tuple[WireName, ZoneHeader] | None = None
        self._end_s = 0
        self._found: dict[WireName, tuple[bytes, int]] = {}

    def look(self, snapshot: RowsSnapshot, now_s: int) -> None:
        """Run the next step of the scan; *now_s* is Unix time."""
        if not self._is_looking:
            revision, began_s = self._round
            self.has_work = snapshot.revision() != revision or not 0 <= now_s - began_s < ROUND_S
            if not self.has_work:
                return
            self._round = snapshot.revision(), now_s
            self._is_looking, self._zone_key, self._found = True, b"", {}
        for _ in range(ROWS_PER_LOOK):
            if self._zone is not None:
                self._read_owner(snapshot, now_s)
            elif not self._read_zone(snapshot, now_s):
                self._is_looking, self._ends_s = False, self._found
                self._update_alarms(now_s)
                return

    def _read_zone(self, snapshot: RowsSnapshot, now_s: int) -> bool:
        """Advance the scan to the next zone, and return False if there are no more zones. The
        zone's names are scanned next if it is signed and has changed since the last scan."""
        row = next(snapshot.rows_of("zones", self._zone_key), None)
        if row is None:
            return False
        self._zone_key = row[0] + b"\0"
        apex, header = layout.parse_zone_key(row[0]), layout.parse_zone(row[1])
        known = self._ends_s.get(apex)
        if known is not None and known[0] == header.digest:
            self._found[apex] = known
        elif is_signed(snapshot.node(header.zone_id, apex)):
            self._zone, self._end_s = (apex, header), now_s + _HALF
            self._owner_key = layout.zone_id_prefix(header.zone_id)
        return True

    def _read_owner(self, snapshot: RowsSnapshot, now_s: int) -> None:
        assert self._zone is not None
        apex, header = self._zone
        row = next(snapshot.rows_of("names", self._owner_key), None)
        if row is not None and row[0].startswith(layout.zone_id_prefix(header.zone_id)):
            self._owner_key = row[0] + b"\0"
            end_s = first_expiry_s(node_row.parse_node(row[1]), now_s)
            self._end_s = self._end_s if end_s is None else min(self._end_s, end_s)
            return
        self._zone = None
        current = snapshot.zone(apex)
        # A zone that changed during the scan was only partly read; the next scan rereads it.
        if current is not None and current.digest == header.digest:
            self._found[apex] = header.digest, self._end_s

    def _update_alarms(self, now_s: int) -> None:
        ending = sorted(
            (end_s, apex) for apex, (_, end_s) in self._ends_s.items() if end_s - now_s < WARNING_S
        )
        texts = {name_text(apex): _text(apex, end_s, now_s) for end_s, apex in ending[:NAMED_MAX]}
        if len(ending) > NAMED_MAX:
            more = f"{len(ending) - NAMED_MAX} more zones expire within 3 days. Sign them again"
            texts["others"] = AlarmText(
                f"SIGNATURES END: the signatures of {more}, then RELOAD.",
                f"The signatures of {more}.",
            )
        for name in self._raised - set(texts):
            ended = f"the signatures of {name} are no longer about to expire"
            self._alarms.note(_subject(name), "", ended)
        for name, text in texts.items():
            self._alarms.note(_subject(name), text)
        self._raised = set(texts)


def _subject(name: str) -> Subject:
    return MORE_EXPIRING if name == "others" else EXPIRING.about(name)


def _text(apex: WireName, end_s: int, now_s: int) -> str:
    when = time.strftime("on %Y-%m-%d at %H:%M UTC", time.gmtime(end_s))
    name, verb = name_text(apex), "end" if end_s > now_s else "ended"
    return AlarmText(
        f"SIGNATURES END: signatures of {name} {verb} {when}. Sign the zone again with a later "
        "serial, then RELOAD; for one that is signed here, see the log for the reason. Otherwise "
        "validating resolvers can't resolve it.",
        f"Signatures of {name} {verb} {when}, and validating resolvers can't resolve the zone "
        "without them. If it is signed elsewhere, sign it again with a later serial and load it. "
        "If it is signed here, the node's log has the reason.",
    )


def first_expiry_s(node: Node, now_s: int) -> int | None:
    """Return the earliest Unix time, possibly in the past, at which an RRset of *node* has no valid
    signature left. Returns None if *node* is unsigned."""
    ends = [
        max(_end_s(signature, now_s) for signature in rrset.signatures)
        for rrset in node.values()
        if rrset.signatures
    ]
    return min(ends, default=None)


def _end_s(signature: bytes, now_s: int) -> int:
    """Return the expiration of an RRSIG, which is a number modulo 2^32 within 68 years of *now_s*
    (RFC 4034 section 3.1.5)."""
    left_s = (int.from_bytes(signature[8:12], "big") - now_s) & _MASK
    return now_s + left_s - (1 << 32 if left_s >= _HALF else 0)


class SignatureExpiry:
    """Background task that scans this node's store for signatures that expire soon."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member, self._watch = api, member, SignatureWatch(api.alarms)

    @task("watching signatures", interval_s=1.0, has_work=lambda self: self._watch.has_work)
    def look(self) -> None:
        """Continue the scan for signatures that expire soon."""
        machine = self._member.machine
        if machine is None:
            return
        reader = machine.writer.reader()
        try:
            self._watch.look(reader, self._api.store.now_ms() // 1000)
        finally:
            reader.reset()
