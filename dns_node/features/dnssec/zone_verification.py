"""Verifies a zone that was signed elsewhere, in short steps that may see different versions of it.

Each fault is found within one snapshot, so changes during a pass cause no false alarm. The only
exception is an NSEC3 record whose name is gone; `_UnpairedHashes` deals with that.
"""

from collections.abc import Callable, Iterator
from itertools import islice
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.dns.dnssec.validity import Period
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.snapshot import NodeReader
from dns_node.features.dnssec.name_verifier import BadRecordsError, NameVerifier
from dns_node.features.dnssec.validity_faults import (
    SIGN_AGAIN,
    BadRecords,
    Cause,
    has_signatures,
    overlap,
)
from dns_node.service.changes.validation import RecordChange, review
from dns_node.service.reports.consequences import NewMistake
from dns_node.service.reports.extent import ZoneContents
from dns_node.store.changed_zone import ChangedRows, NodeChanges
from dns_node.store.history import parse_history
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, NSEC3, NSEC3PARAM

REVIEW_S: Final = 0.03
"""Processor time for which the reply to a change waits for the verification."""
EDITED_MAX: Final = 1000
"""Maximum number of edited names that wait to be checked ahead of the pass."""
HISTORY_ROWS_MAX: Final = 200
HISTORY_OCTETS_MAX: Final = 256 * 1024
"""Limits on the history that one step searches for edited names."""


class _UnpairedHashes:
    """Finds NSEC3 records without a name, in constant memory. A pass meets every other NSEC3 owner
    twice, so it cancels out of the XOR of the owners that begin with the same two letters."""

    def __init__(self) -> None:
        self._sums: dict[bytes, int] = {}
        self._earlier: dict[bytes, int] = {}

    def add(self, hashed: WireName) -> None:
        """Note that the pass has met the NSEC3 owner *hashed*."""
        if total := self._sums.pop(hashed[:3], 0) ^ int.from_bytes(hashed[:33]):
            self._sums[hashed[:3]] = total

    def excuse(self, hashed: WireName) -> None:
        """Note that *hashed* was added or removed, which explains why it was met only once."""
        if self._earlier.get(hashed[:3]) == int.from_bytes(hashed[:33]):
            del self._earlier[hashed[:3]]

    def finish(self, *, has_changed: bool) -> list[bytes]:
        """End a pass, and return the remaining sums. Each is the first label of a record without a
        name, or a mix of several. If the zone *has_changed* meanwhile, two passes must agree."""
        sums, earlier = self._sums, self._earlier
        self._sums, self._earlier = {}, sums
        totals = [each for key, each in sums.items() if not has_changed or earlier.get(key) == each]
        return [b"\x20" + total.to_bytes(33)[1:] for total in totals]


class ZoneVerification:
    """Makes passes over the zone at *apex*. A pass ends at its first *fault*. Otherwise, *period*
    is the time in which the whole zone validates."""

    def __init__(self, apex: WireName):
        self._apex = apex
        self._owner: WireName | None = None
        """The next name of the pass; None between passes."""
        self._previous: WireName | None = None
        self._hashes = _UnpairedHashes()
        self._edited: dict[WireName, None] = {}
        self._revision, self._digest = -1, b""
        self.has_changed = False
        """Whether the zone has changed during the pass, so that another one has to follow."""
        self.knows_edits = False
        """Whether the history has named everything that changed since the last pass."""
        self.fault: BadRecords | None = None
        self.period: Period | None = None

    def follow(self, snapshot: LmdbSnapshot, digest: bytes) -> None:
        """Note that the zone now has *digest*, and have its edited names checked first."""
        if digest != self._digest:
            is_known = bool(self._digest) and self._read_edits(snapshot)
            self.knows_edits = is_known and (self.knows_edits or self._owner is None)
            self.has_changed = True
        self._revision, self._digest = snapshot.revision(), digest

    def _read_edits(self, snapshot: LmdbSnapshot) -> bool:
        """Collect the names that have been edited. Return False if other names may be affected."""
        count = max(0, snapshot.revision() - self._revision)
        octets, is_found = 0, False
        for row in islice(snapshot.stored_histories(), min(count, HISTORY_ROWS_MAX)):
            if (octets := octets + len(row)) > HISTORY_OCTETS_MAX:
                return False
            zones = parse_history(row).zones if self._apex in row else ()
            for zone in (each for each in zones if each.apex == self._apex):
                if zone.zone_id_before != zone.zone_id_after:
                    return False
                for each in zone.diff:
                    if each.rrtype in (DNSKEY, NSEC3PARAM) and not each.is_renewal:
                        return False
                    if each.rrtype == NSEC3 and not (each.before and each.after):
                        self._hashes.excuse(each.owner)
                    if len(self._edited) < EDITED_MAX:
                        self._edited[each.owner], is_found = None, True
        return is_found

    def advance(
        self, snapshot: NodeReader, zone_id: int, now_s: int, has_time: Callable[[], bool]
    ) -> bool:
        """Begin or continue a pass, for at least one name and then while *has_time()*. Return
        whether the pass has ended."""
        verifier = NameVerifier(snapshot, self._apex, zone_id, now_s)
        if self._owner is None:
            if self.fault:
                self._edited[self.fault.owner] = None
            self._owner, self._previous, self.has_changed = self._apex, None, False
            self.fault = self.period = None
        try:
            while self._owner is not None:
                self._check_in_order(verifier, self._owner)
                self._owner = snapshot.successor(zone_id, self._owner)
                # One name of each kind, so that a flood of edits can't stop the pass.
                if self._edited:
                    self._check_edited(verifier, snapshot, zone_id)
                if self._owner is not None and not has_time():
                    return False
        except BadRecordsError as error:
            self.fault, self._owner, self._hashes = error.fault, None, _UnpairedHashes()
            return True
        self._edited.clear()
        if labels := self._hashes.finish(has_changed=self.has_changed):
            self.fault = BadRecords(self._apex, NSEC3, Cause.NAMES_GONE)
            if snapshot.node(zone_id, owner := labels[0] + self._apex):
                self.fault = BadRecords(owner, NSEC3, Cause.LEFT_OVER)
        return True

    def _check_in_order(self, verifier: NameVerifier, owner: WireName) -> None:
        self.period = overlap(self.period, verifier.check_signatures(owner))
        for hashed in verifier.check_chain(owner, self._previous):
            self._hashes.add(hashed)
        if verifier.is_member(owner):
            self._previous = owner

    def _check_edited(self, verifier: NameVerifier, snapshot: NodeReader, zone_id: int) -> None:
        owner, _ = self._edited.popitem()
        verifier.check_signatures(owner)
        if before := snapshot.predecessor(zone_id, owner):
            verifier.check_chain(before := verifier.visible_name(before))
        verifier.check_chain(owner, before)


@review
def find_bad_records(change: RecordChange) -> Iterator[NewMistake]:
    """Yield a warning for each zone of *change* that was signed elsewhere and has a fault that is
    found within `REVIEW_S`. The running check finds the others."""
    snapshot, end_s = change.snapshot, 0.0
    for zone in change.history.zones:
        apex, zone_id = zone.apex, zone.zone_id_after
        is_edited = zone_id == zone.zone_id_before
        if is_edited and not any(each.after and each.after.signatures for each in zone.diff):
            continue
        if not zone_id or snapshot.secret(secret_name(apex)) is not None:
            continue
        rows: NodeReader = snapshot
        if change.effects is not None:
            nodes = ZoneContents(snapshot, change.effects).pending(zone_id)
            if len(nodes) > EDITED_MAX:
                continue
            pending = NodeChanges(zone_id)
            pending.add(snapshot, nodes)
            rows = ChangedRows(snapshot, pending)
        else:
            header = snapshot.zone(apex)
            # A snapshot of an earlier revision lacks the NSEC3 hashes of that time.
            if header is None or header.serial != zone.serial_after or is_secondary(header):
                continue
        if not has_signatures(rows.node(zone_id, apex) or {}):
            continue
        end_s = end_s or change.clock.thread_time() + REVIEW_S
        has_time = deadline(change.clock.thread_time, end_s)
        verification = ZoneVerification(apex)
        verification.advance(rows, zone_id, change.history.at_ms // 1000, has_time)
        if fault := verification.fault:
            text = f"The signed zone {name_text(apex)} does not validate: {fault}."
            yield NewMistake(apex, text, SIGN_AGAIN)
        if not has_time():
            return


def deadline(seconds: Callable[[], float], end_s: float) -> Callable[[], bool]:
    """Return a function that says whether the clock *seconds* has yet to reach *end_s*."""
    return lambda: seconds() < end_s
