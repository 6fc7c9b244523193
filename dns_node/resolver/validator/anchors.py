"""Trust anchors, and their automated updates (RFC 5011).

A trust anchor is configured as a DS or a DNSKEY record. After that, updates follow the zone's
DNSKEY RRset, which must be signed by a current anchor: a new key becomes an anchor after 30 days,
and a revoked key is never trusted again. `Anchors.rows` returns the state to persist across
restarts. Negative trust anchors (RFC 7646) temporarily turn validation off below a name.

This module sends no queries. `Anchors.due` returns the zones whose keys must be refreshed, and
`Anchors.observe` processes the result.
"""

from collections.abc import Iterable, Sequence
from enum import Enum
from typing import Any, Final

import msgspec

from dns_node.dns.dnssec.keys import ZoneKey, digest_of
from dns_node.dns.dnssec.records import REVOKED, DsRecord, key_tag, parse_ds
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DS

DAY_S: Final = 86_400

ADD_HOLD_DOWN_S: Final = 30 * DAY_S
REMOVE_HOLD_DOWN_S: Final = 30 * DAY_S

KEYS_MAX: Final = 16
"""Maximum number of keys tracked per zone. Further keys are ignored."""

_SEP: Final = 0x0001

ROOT_ANCHORS: Final[tuple[tuple[WireName, int, bytes], ...]] = tuple(
    (ROOT, DS, tag.to_bytes(2, "big") + b"\x08\x02" + bytes.fromhex(digest))
    for tag, digest in (
        # KSK-2017 and KSK-2024 (https://data.iana.org/root-anchors/root-anchors.xml).
        (20326, "e06d44b80b8f1d39a95c0b0d7c65d08458e880409bbc683457104237c7f8ec8d"),
        (38696, "683d2d0acb8c9b712a1948b27f741219298d0a450d612c483af444a4c0fb2b16"),
    )
)
"""The DS records of the root zone."""


class KeyState(Enum):
    """The states of RFC 5011 section 4.2, except Start (an unknown key)."""

    ADD_PENDING = "add pending"
    VALID = "valid"
    MISSING = "missing"
    REVOKED = "revoked"
    REMOVED = "removed"


class Row(msgspec.Struct, frozen=True, gc=False):
    """The persistent RFC 5011 state of one key of a zone that has a trust anchor.

    *dnskey* is its rdata without the revoked flag; *since_s* is when it entered *state*.
    """

    zone: WireName
    dnskey: bytes
    state: KeyState
    since_s: float


class _Zone:
    """The trust anchors of one zone."""

    def __init__(self) -> None:
        self.configured: list[DsRecord] = []
        self.rows: dict[bytes, Row] = {}
        self.next_refresh_s = 0.0


class Anchors:
    """The trust anchors of a validator, from *configured* DS and DNSKEY records (owner, type,
    rdata). Every change is passed on to *core*, the native validator, if there is one."""

    def __init__(self, configured: Iterable[tuple[WireName, int, bytes]], core: Any = None):
        self._core = core
        self._zones: dict[WireName, _Zone] = {}
        for owner, rrtype, rdata in configured:
            zone = self._zones.setdefault(owner, _Zone())
            anchor = parse_ds(rdata) if rrtype == DS else digest_of(owner, rdata)
            if anchor not in zone.configured:
                zone.configured.append(anchor)
        self._update_core(self._zones)

    def _update_core(self, zones: Iterable[WireName]) -> None:
        if self._core is not None:
            for zone in zones:
                self._core.set_anchors(zone, self.ds_records(zone))

    def closest(self, name: WireName) -> WireName | None:
        """Return the closest zone with a trust anchor at or above *name*."""
        return next((above for above in ancestors(name) if above in self._zones), None)

    def ds_records(self, zone: WireName) -> tuple[DsRecord, ...]:
        """Return the current trust anchors of *zone* as DS records."""
        anchored = self._zones[zone]
        trusted = [
            digest_of(zone, row.dnskey)
            for row in anchored.rows.values()
            if row.state in (KeyState.VALID, KeyState.MISSING)
        ]
        gone = [
            row.dnskey
            for row in anchored.rows.values()
            if row.state in (KeyState.REVOKED, KeyState.REMOVED)
        ]
        configured = [
            anchor
            for anchor in anchored.configured
            if anchor not in trusted and not any(_is_digest_of(anchor, zone, each) for each in gone)
        ]
        return tuple(trusted + configured)

    def revoked(self) -> list[WireName]:
        """Return the zones that have revoked all their trust anchors, and so are insecure."""
        return [zone for zone in self._zones if not self.ds_records(zone)]

    def is_anchor(self, zone: WireName, key: ZoneKey) -> bool:
        """Return whether *key*, disregarding its revoked flag, is a trust anchor of *zone*."""
        rdata = _without_revoked(key.rdata)
        return any(_is_digest_of(anchor, zone, rdata) for anchor in self.ds_records(zone))

    def rows(self) -> tuple[Row, ...]:
        """Return the state of all tracked keys, to be persisted across restarts."""
        return tuple(row for zone in self._zones.values() for row in zone.rows.values())

    def load(self, rows: Iterable[Row]) -> None:
        """Restore *rows* of an earlier run; those of zones without a trust anchor are ignored."""
        for row in rows:
            zone = self._zones.get(row.zone)
            if zone is not None and len(zone.rows) < KEYS_MAX:
                zone.rows[row.dnskey] = row
        self._update_core(self._zones)

    def due(self, now_s: float) -> tuple[WireName, ...]:
        """Return the zones whose DNSKEY RRset has to be refreshed (section 2.3)."""
        return tuple(name for name, zone in self._zones.items() if now_s >= zone.next_refresh_s)

    def failed(self, zone: WireName, now_s: float) -> None:
        """Record that the keys of *zone* could not be fetched or validated: try again in an
        hour."""
        self._zones[zone].next_refresh_s = now_s + 3600

    def observe(
        self,
        zone: WireName,
        keys: Sequence[ZoneKey],
        revoked: Sequence[ZoneKey],
        original_ttl_s: int,
        signature_left_s: float,
        now_s: float,
    ) -> bool:
        """Update the anchors from *keys*, the DNSKEY RRset of *zone*, whose signature by an anchor
        was just verified.

        *revoked* are the keys that have the REVOKE flag and have signed the RRset themselves.
        Return whether the persistent state (`rows`) has changed.
        """
        anchored = self._zones[zone]
        half = min(15 * DAY_S, original_ttl_s / 2, signature_left_s / 2)
        anchored.next_refresh_s = now_s + max(3600, half)
        before = dict(anchored.rows)
        hold_down_s = max(ADD_HOLD_DOWN_S, original_ttl_s)
        seen = {_without_revoked(key.rdata) for key in keys if not key.is_revoked}
        for rdata in sorted(seen):
            if rdata[1] & _SEP and rdata[0] & 1:
                self._on_key_present(zone, anchored, rdata, hold_down_s, now_s)
        for key in revoked:
            self._revoke(zone, anchored, _without_revoked(key.rdata), now_s)
        for rdata, row in list(anchored.rows.items()):
            if rdata not in seen:
                self._on_key_missing(anchored, row, now_s)
        self._update_core([zone])
        return anchored.rows != before

    def _on_key_present(
        self, zone: WireName, anchored: _Zone, rdata: bytes, hold_down_s: float, now_s: float
    ) -> None:
        row = anchored.rows.get(rdata)
        if row is None:
            if len(anchored.rows) >= KEYS_MAX:
                return
            is_anchor = any(_is_digest_of(anchor, zone, rdata) for anchor in anchored.configured)
            state = KeyState.VALID if is_anchor else KeyState.ADD_PENDING
            anchored.rows[rdata] = Row(zone, rdata, state, now_s)
            return
        has_stayed = row.state is KeyState.ADD_PENDING and now_s - row.since_s >= hold_down_s
        if has_stayed or row.state is KeyState.MISSING:
            anchored.rows[rdata] = Row(zone, rdata, KeyState.VALID, now_s)

    def _revoke(self, zone: WireName, anchored: _Zone, rdata: bytes, now_s: float) -> None:
        """Process the revocation of the DNSKEY *rdata* of *zone*. A trust anchor is marked as
        revoked, a key that was waiting to become one is forgotten, and an unknown key is
        ignored."""
        row = anchored.rows.get(rdata)
        is_anchor = any(_is_digest_of(anchor, zone, rdata) for anchor in anchored.configured)
        if row is None and not is_anchor:
            return
        if row is None or row.state in (KeyState.VALID, KeyState.MISSING):
            anchored.rows[rdata] = Row(zone, rdata, KeyState.REVOKED, now_s)
        elif row.state is KeyState.ADD_PENDING:
            del anchored.rows[rdata]

    def _on_key_missing(self, anchored: _Zone, row: Row, now_s: float) -> None:
        match row.state:
            case KeyState.ADD_PENDING:
                del anchored.rows[row.dnskey]
            case KeyState.VALID:
                anchored.rows[row.dnskey] = msgspec.structs.replace(
                    row, state=KeyState.MISSING, since_s=now_s
                )
            case KeyState.REVOKED if now_s - row.since_s >= REMOVE_HOLD_DOWN_S:
                anchored.rows[row.dnskey] = msgspec.structs.replace(
                    row, state=KeyState.REMOVED, since_s=now_s
                )
            case _:
                pass


class NegativeAnchors:
    """Names at and below which nothing is validated (RFC 7646), each until it expires. Every change
    is passed on to *core*, the native validator, if there is one."""

    def __init__(self, names: Iterable[WireName] = (), core: Any = None):
        self._core = core
        self._until_s: dict[WireName, float | None] = dict.fromkeys(names)
        self._update_core()

    def _update_core(self) -> None:
        if self._core is not None:
            self._core.set_negative_anchors(self._until_s)

    def add(self, name: WireName, until_s: float | None = None) -> None:
        """Turn validation off at and below *name* until *until_s*, None for ever."""
        self._until_s[name] = until_s
        self._update_core()

    def remove(self, name: WireName) -> bool:
        """Remove the negative anchor at *name*; return whether there was one."""
        present = name in self._until_s
        self._until_s.pop(name, None)
        self._update_core()
        return present

    def current(self, now_s: float) -> tuple[tuple[WireName, float | None], ...]:
        """Return the name and expiry time of each active negative trust anchor."""
        return tuple(
            (name, until_s)
            for name, until_s in self._until_s.items()
            if until_s is None or now_s < until_s
        )

    def closest(self, name: WireName, now_s: float) -> WireName | None:
        """Return the closest active negative trust anchor at or above *name*, or None."""
        if not self._until_s:
            return None
        for above in ancestors(name):
            if above in self._until_s:
                until_s = self._until_s[above]
                if until_s is None or now_s < until_s:
                    return above
                del self._until_s[above]
        return None


def _without_revoked(rdata: bytes) -> bytes:
    """Return the rdata of a DNSKEY without its revoked flag, which also changes the key tag."""
    return bytes((rdata[0], rdata[1] & ~REVOKED & 0xFF)) + rdata[2:]


def _is_digest_of(anchor: DsRecord, zone: WireName, rdata: bytes) -> bool:
    return anchor.tag == key_tag(rdata) and ZoneKey(rdata).matches(zone, anchor)
