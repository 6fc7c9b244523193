"""The running check that signed zones validate. Every node checks what it publishes itself.

Each version of a zone is read once, a few rows at a time. Of a zone that is in order, only the
version and the first expiration are kept. Zones that were signed elsewhere are verified in full,
within a budget of processor time.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from itertools import chain, islice
from math import inf
from typing import Final

from dns_node.cluster.event import Event
from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.sealing import unseal
from dns_node.dns.dnssec.validity import Period
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.dnssec.validity_faults import (
    WARNING_S,
    BadRecords,
    Fault,
    breaks_hosted_ds,
    check_apex,
    check_signers,
    describe_fault,
    describe_period,
    describe_wrong_ds,
    has_signatures,
    is_alarming,
    is_valid_at,
    key_names,
    overlap,
    period_of,
    published_ids,
)
from dns_node.features.dnssec.zone_verification import ZoneVerification, deadline
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Alarms, Place, Urgency
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store import layout
from dns_node.store.reader import LmdbReader
from dns_node.system.due_times import DueTimes
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName

INVALID: Final = AlarmKind(
    "signatures",
    place=Place("dnssec"),
    ended="the signatures of {} are in order again",
    group="signatures others",
)

ROWS_PER_LOOK: Final = 200
"""Number of zones, and of owner names, read per step. A step blocks the reactor for a few
milliseconds."""
APEX_ROWS: Final = 10
"""Verifying the apex of a zone takes as long as reading this many rows."""
BACKLOG_MAX: Final = 50
"""Number of changed zones that may wait to be read at one step per second."""
UPDATE_S: Final = 10
"""Interval at which the alarms follow the time, and the progress of a long check."""
SMALL_NAMES_MAX: Final = 30
"""A zone that was signed elsewhere is verified in full after each change, up to this many names."""
STEP_S: Final = 0.004
"""Processor time after which a step returns to the reactor."""
SHARE: Final = 0.03
"""The share of a core that is always available."""
RESERVE_S_MAX: Final = 120.0
RESERVE_SHARE: Final = 0.02
"""The size of the reserve for urgent work, and the share of a core at which it refills."""


class WorkBudget:
    """A small allowance for each second, and a token bucket for urgent work."""

    def __init__(self) -> None:
        self._second = 0
        self._allowance_s, self._reserve_s = SHARE, RESERVE_S_MAX

    def refill(self, now_s: int) -> None:
        """Add what has accrued until *now_s*. The clock may jump."""
        if now_s != self._second:
            accrued_s = max(0, now_s - self._second) * RESERVE_SHARE
            self._reserve_s = min(self._reserve_s + accrued_s, RESERVE_S_MAX)
            self._second, self._allowance_s = now_s, min(self._allowance_s, 0.0) + SHARE

    def spend(self, cost_s: float, *, is_urgent: bool) -> None:
        """Account for work that has taken *cost_s*."""
        if is_urgent and self._reserve_s > 0:
            self._reserve_s -= cost_s
        else:
            self._allowance_s -= cost_s

    def allows(self, *, is_urgent: bool) -> bool:
        """Return whether more work may be done in this second."""
        return self._allowance_s > 0 or (is_urgent and self._reserve_s > 0)


@dataclass(slots=True)
class _Checked:
    """The findings for a signed zone with *digest*. While it is being read, *unread* has the ids of
    the rows that are left (the zone's and its overlays'), and *after* the last name read.
    A zone that was signed elsewhere is read by its *verification* instead."""

    digest: bytes
    keys_hash: int = 0
    unread: list[int] = field(default_factory=list)
    after: WireName | None = None
    verification: ZoneVerification | None = None
    is_ours: bool = False
    is_secondary: bool = False
    period: Period | None = None
    fault: Fault | None = None

    def needs_alarm(self, now_s: int) -> bool:
        """Return whether the zone does not validate at *now_s*, or soon will not."""
        return bool(self.fault or (self.period and is_alarming(self.period, now_s)))


class ValidityWatch:
    """Finds the zones that don't validate or whose signatures expire soon, and raises alarms.
    *processor_s* returns the processor time used so far."""

    def __init__(self, alarms: Alarms, processor_s: Callable[[], float]):
        self._alarms, self._processor_s = alarms, processor_s
        self._group = AlarmGroup(
            alarms, INVALID, "zones don't validate, or soon will not", name_text
        )
        self._budget = WorkBudget()
        self._verifying: dict[WireName, _Checked] = {}
        """The queue of the zones that were signed elsewhere; `_reading` has the others."""
        self._urgent: dict[WireName, _Checked] = {}
        """Like `_verifying`, for zones that are new, were replaced, or may have been repaired."""
        self._reading: dict[WireName, _Checked] = {}
        self._versions: dict[WireName, int] = {}
        """For each signed zone that has been read, a hash of its digest and its keys."""
        self._verifications: dict[WireName, ZoneVerification] = {}
        self._alarming: dict[WireName, _Checked] = {}
        self._expirations = DueTimes[WireName]()
        self._inception_s = 0
        """The expirations of the zones that are not `_alarming`, and their latest inception."""
        self._wrong_ds: dict[WireName, str] = {}
        """The alarm texts of the zones that don't fit their DS records in a parent zone here."""
        self._changes = ChangedZones(lambda: chain(self._versions, self._wrong_ds))
        self._parents: dict[WireName, None] = {}
        """The changed zones below which the DS records have yet to be checked."""
        self._prefix = self._zone_key = b""
        """The part of the table `zones` in which that check is, and its next key, if any."""
        self._key_ids: tuple[str, ...] = ()
        self._private: frozenset[WireName] = frozenset()
        self._lacks_keys = False
        self._is_changed = False
        self._updated_s = 0
        self._is_starting = True
        """Whether some zones have never been read."""
        self.expiration_s = inf
        """When the first of the signatures that were read expires."""
        self.found_outdated: Event[[WireName]] = Event()
        """Emitted with a zone that is signed here, if a new version has alarming dates."""

    @property
    def is_reading(self) -> bool:
        """Whether some zones have yet to be read."""
        queues = self._reading, self._verifying, self._urgent, self._parents, self._zone_key
        return self._changes.has_more or any(queues)

    @property
    def is_behind(self) -> bool:
        """Whether the next step should follow at once: after a start, if many zones wait, or if
        there is time left to verify a zone."""
        has_backlog = self._changes.has_more or len(self._reading) > BACKLOG_MAX
        return self._is_starting or has_backlog or bool(self._next_queue())

    @property
    def has_work(self) -> bool:
        """Whether `look` must be called although the store is unchanged."""
        return self.is_reading or bool(self._alarming or self._wrong_ds)

    def look(
        self,
        snapshot: LmdbReader,
        now_s: int,
        keys: Mapping[str, bytes],
        private: frozenset[WireName] = frozenset(),
    ) -> None:
        """Take the next step of the check. *now_s* is Unix time, *keys* are the cluster keys, and
        *private* the private zones."""
        if self._lacks_keys and tuple(keys) != self._key_ids:
            self._lacks_keys = False
            self._changes.compare_all()
        if private is not self._private:
            self._changes.add(private ^ self._private)
        self._key_ids, self._private = tuple(keys), private
        self._follow_time(snapshot, now_s, keys)
        if max(len(self._reading), len(self._next_queue())) <= ROWS_PER_LOOK:
            for apex, is_changed in self._changes.next_zones(snapshot).items():
                self._compare(snapshot, apex, keys, is_changed=is_changed)
            self._changes.finish()
        self._check_children(snapshot)
        rows_left = ROWS_PER_LOOK
        while self._reading and rows_left > 0:
            rows_left -= self._read_names(snapshot, now_s, keys, rows_left)
        self._budget.refill(now_s)
        has_time = deadline(self._processor_s, self._processor_s() + STEP_S)
        while queue := self._next_queue():
            self._verify_names(snapshot, queue, now_s, keys, has_time)
            if not has_time():
                break
        if self._is_starting and not self._changes.is_comparing:
            self._is_starting = not self._reading.keys() <= self._versions.keys()
        if self._are_alarms_outdated(now_s):
            self._update_alarms(now_s)

    def describe_invalid(self, snapshot: LmdbReader, apex: WireName, now_s: int) -> str:
        """Return why the zone at *apex* does not validate; '' if it does, or if its version in
        *snapshot* has not been read yet. The text may name any record of the zone."""
        if apex in self._wrong_ds:
            return self._describe(apex, now_s)
        checked, header = self._alarming.get(apex), snapshot.zone(apex)
        if checked is None or header is None or checked.digest != header.digest:
            return ""
        is_outdated = checked.period is not None and not is_valid_at(checked.period, now_s)
        is_invalid = is_outdated or isinstance(checked.fault, BadRecords)
        return self._describe(apex, now_s) if is_invalid else ""

    def _are_alarms_outdated(self, now_s: int) -> bool:
        if self._is_changed and not self.is_reading:
            return True
        is_old = abs(now_s - self._updated_s) >= UPDATE_S
        return is_old and bool(self._is_changed or self._alarming or self._wrong_ds)

    def _follow_time(self, snapshot: LmdbReader, now_s: int, keys: Mapping[str, bytes]) -> None:
        """Find the zones that were in order, but whose dates have become alarming."""
        if now_s < self._inception_s:  # The clock has gone back, so all zones are read again.
            self._inception_s, self._versions = 0, dict.fromkeys(self._versions, 0)
            self._verifications.clear()
            self._changes.compare_all()
        for _ in range(ROWS_PER_LOOK):
            if (end_s := self._expirations.next_s) >= now_s + WARNING_S:
                break
            (apex,) = self._expirations.take(end_s, 1)
            if header := snapshot.zone(apex):
                checked = _Checked(header.digest, period=Period(0, int(end_s)))
                checked.is_ours = is_ours(snapshot, apex, header, keys)
                self._alarming[apex], self._is_changed = checked, True

    def _compare(
        self, snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes], *, is_changed: bool
    ) -> None:
        """Check the zone's DS records, and queue it if it is signed; otherwise forget it."""
        header = snapshot.zone(apex)
        is_signed = has_signatures(self._check_ds(snapshot, apex, header))
        if header and is_signed:
            self._queue(snapshot, apex, header, keys)
        elif self._versions.pop(apex, None) is not None:
            self._forget(apex)
        # An unsigned zone can only end the faults of the zones below it.
        if is_changed and (is_signed or header is None or self._wrong_ds):
            self._parents[apex] = None

    def _forget(self, apex: WireName) -> None:
        self._alarming.pop(apex, None)
        self._verifications.pop(apex, None)
        self._expirations.discard(apex)
        self._is_changed = True

    def _check_ds(self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader | None) -> Node:
        """Note whether the zone fits its DS records in a zone here, and return its apex node."""
        node = (header and snapshot.node(header.zone_id, apex)) or {}
        if header and breaks_hosted_ds(snapshot, apex, node, self._private):
            self._wrong_ds[apex], self._is_changed = describe_wrong_ds(apex, node), True
        elif self._wrong_ds.pop(apex, None):
            self._is_changed = True
        return node

    def _check_children(self, snapshot: LmdbReader) -> None:
        """Check the DS records of the next zones below those that have changed."""
        rows_left = ROWS_PER_LOOK
        while rows_left > 0 and (self._zone_key or self._parents):
            if not self._zone_key:
                apex = next(iter(self._parents))
                del self._parents[apex]
                self._prefix = layout.compose_zone_key(apex)
                self._zone_key = self._prefix + b"\0"
            rows = list(islice(snapshot.rows_of("zones", self._zone_key, self._prefix), rows_left))
            for key, value in rows:
                self._check_ds(snapshot, layout.parse_zone_key(key), layout.parse_zone(value))
            self._zone_key = rows[-1][0] + b"\0" if len(rows) == rows_left else b""
            rows_left -= len(rows) + 1

    def _queue(
        self, snapshot: LmdbReader, apex: WireName, header: ZoneHeader, keys: Mapping[str, bytes]
    ) -> None:
        """Have the zone read, unless its current version is known or it is being read."""
        if apex in self._reading or apex in self._verifying or apex in self._urgent:
            return
        sealed = snapshot.secret(name := secret_name(apex))
        plain = sealed and unseal(sealed, name, keys)  # Encrypting keys again is no change.
        self._lacks_keys |= bool(sealed and not plain)
        keys_hash = hash(plain or sealed)
        if self._versions.get(apex) == hash((header.digest, keys_hash)):
            return
        if is_ours(snapshot, apex, header, keys):
            self._reading[apex] = _Checked(header.digest, keys_hash, published_ids(header))
        else:
            verification = self._verifications.get(apex) or ZoneVerification(apex)
            self._urgent[apex] = _Checked(header.digest, keys_hash, verification=verification)

    def _next_queue(self) -> dict[WireName, _Checked]:
        """Return the queue whose first zone may be verified now; an empty one if there is none."""
        if self._verifying and self._budget.allows(is_urgent=False):
            return self._verifying
        return self._urgent if self._budget.allows(is_urgent=True) else {}

    def _verify_names(
        self,
        snapshot: LmdbReader,
        queue: dict[WireName, _Checked],
        now_s: int,
        keys: Mapping[str, bytes],
        has_time: Callable[[], bool],
    ) -> None:
        """Verify names of the first zone in *queue* while *has_time()*. The pass goes on if the
        zone is replaced, because it might otherwise never reach the end."""
        apex, began_s = next(iter(queue)), self._processor_s()
        checked, header = queue.pop(apex), snapshot.zone(apex)
        apex_node = {} if header is None else snapshot.node(header.zone_id, apex) or {}
        if header is None or not has_signatures(apex_node):
            return
        if is_ours(snapshot, apex, header, keys):
            self._queue(snapshot, apex, header, keys)
            return
        verification, is_known = checked.verification, apex in self._versions
        assert verification is not None
        verification.follow(snapshot, header.digest)
        if verification.advance(snapshot, header.zone_id, now_s, has_time):
            checked.digest = b"" if verification.has_changed else header.digest
            checked.fault, checked.is_secondary = verification.fault, is_secondary(header)
            checked.period = verification.period or period_of(apex_node, now_s)
            self._finish(snapshot, apex, header, checked, keys, now_s)
        elif verification.knows_edits and apex in self._expirations:
            self._verifying[apex] = checked
        else:
            self._urgent[apex] = checked
        if is_known:  # The first pass over a zone is free.
            self._budget.spend(self._processor_s() - began_s, is_urgent=queue is self._urgent)

    def _finish(
        self,
        snapshot: LmdbReader,
        apex: WireName,
        header: ZoneHeader,
        checked: _Checked,
        keys: Mapping[str, bytes],
        now_s: int,
    ) -> None:
        checked.fault = check_apex(snapshot, apex, header, keys) or checked.fault
        self._forget(apex)
        self._versions[apex] = hash((checked.digest, checked.keys_hash))
        if checked.needs_alarm(now_s):
            self._alarming[apex] = checked
        elif checked.period:
            self._expirations.schedule(apex, checked.period.expiration_s)
            self._inception_s = max(self._inception_s, checked.period.inception_s)
        if checked.verification and header.names > SMALL_NAMES_MAX:
            self._verifications[apex] = checked.verification
        self._queue(snapshot, apex, header, keys)  # It may have changed while it was read.

    def _read_names(
        self, snapshot: LmdbReader, now_s: int, keys: Mapping[str, bytes], rows_max: int
    ) -> int:
        """Read up to *rows_max* names of the first queued zone, and return the cost in rows. A zone
        that is not finished goes to the end of the queue, so that it does not delay the others."""
        apex = next(iter(self._reading))
        checked, header = self._reading.pop(apex), snapshot.zone(apex)
        apex_node = None if header is None else snapshot.node(header.zone_id, apex)
        if header is None or apex_node is None or not has_signatures(apex_node):
            return 1
        if checked.unread[0] not in published_ids(header):
            self._queue(snapshot, apex, header, keys)  # The zone was replaced.
            return 1
        published = key_names(apex_node)
        rows = list(islice(snapshot.walk(checked.unread[0], checked.after), rows_max))
        for owner, node in rows:
            checked.period = overlap(checked.period, period_of(node, now_s))
            checked.fault = checked.fault or check_signers(owner, node, published)
        if len(rows) == rows_max:
            checked.after = rows[-1][0]
        else:
            checked.unread, checked.after = checked.unread[1:], None
        if checked.unread:
            self._reading[apex] = checked
            return len(rows) + 1
        checked.is_ours = is_ours(snapshot, apex, header, keys)
        self._finish(snapshot, apex, header, checked, keys, now_s)
        if checked.is_ours and checked.period and is_alarming(checked.period, now_s):
            self.found_outdated.emit(apex)
        return len(rows) + APEX_ROWS

    def _update_alarms(self, now_s: int) -> None:
        self._is_changed, self._updated_s = False, now_s
        dated = [(each.period, apex, each) for apex, each in self._alarming.items() if each.period]
        ends_s = (period.expiration_s for period, _, _ in dated)
        self.expiration_s = min([self._expirations.next_s, *ends_s])
        faulty = {a: period.expiration_s for period, a, each in dated if each.needs_alarm(now_s)}
        apexes = dict.fromkeys(chain(self._wrong_ds, sorted(faulty, key=faulty.__getitem__)))
        texts = self._group.texts(apexes, lambda apex: self._describe(apex, now_s))
        self._alarms.replace(INVALID, texts)

    def _describe(self, apex: WireName, now_s: int) -> str:
        checked = self._alarming.get(apex)
        if checked is not None and checked.fault:
            return describe_fault(
                apex, checked.fault, is_ours=checked.is_ours, is_transferred=checked.is_secondary
            )
        if apex in self._wrong_ds:
            return self._wrong_ds[apex]
        assert checked is not None and checked.period is not None
        may_change = all(each.kind.urgency != Urgency.NO_CHANGES for each in self._alarms.listed())
        return describe_period(
            apex, checked.period, now_s, is_ours=checked.is_ours, may_change=may_change
        )


class ValidityCheck:
    """The background task that runs a `ValidityWatch` on this node's store."""

    def __init__(self, api: NodeApi, member: LocalMember):
        self._api, self._member = api, member
        self.watch = ValidityWatch(api.alarms, api.clock.thread_time)

    def first_expiry_ms(self) -> int | None:
        """Return when the first signature in this node's store expires, if any is known."""
        return None if self.watch.expiration_s == inf else int(self.watch.expiration_s * 1000)

    @task(
        "watching signatures",
        interval_s=1.0,
        has_work=lambda self: self.watch.has_work,
        follows_log=True,
    )
    def look(self) -> bool:
        """Continue the check, and return whether it should go on without a pause."""
        if self._member.machine is None:
            return False
        store = self._api.store
        with store.snapshot() as snapshot:
            private = find_visibility(snapshot, self._api.settings).private
            self.watch.look(snapshot, store.signing_time().s, store.keys(), private)
        return self.watch.is_behind
