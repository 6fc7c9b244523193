"""Trust anchors, and their automated updates (RFC 5011).

A trust anchor is configured as a DS or a DNSKEY record. After that, updates follow the zone's
DNSKEY RRset, which must be signed by a current anchor: a new key becomes an anchor after 30 days,
and a revoked key is never trusted again. `Anchors.rows` returns the state to persist across
restarts. Negative trust anchors (RFC 7646) temporarily turn validation off below a name.

Each learnt key records the keys that introduced it. It is trusted only while these lead back to a
configured key, so removing a key from the configuration also withdraws its descendants.

This module sends no queries. `Anchors.due` returns the zones whose keys must be refreshed, and
`Anchors.observe` processes the result.
"""

from collections.abc import Collection, Iterable, Sequence
from enum import Enum
from typing import Annotated, Any, Final

import msgspec
from msgspec.structs import replace

from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets
from dns_node.dns.dnssec.keys import ZoneKey, digest_of
from dns_node.dns.dnssec.records import REVOKED, DsRecord, key_tag, parse_ds
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DS

DAY_S: Final = 86_400

ADD_HOLD_DOWN_S: Final = 30 * DAY_S
REMOVE_HOLD_DOWN_S: Final = 30 * DAY_S

KEYS_MAX: Final = 16
"""A zone that has this many keys in force can introduce no more."""

_SEP: Final = 0x0001

_NO_KEY: Final = DsRecord(0, 13, 2, bytes(32))
"""An anchor that matches no key. It makes a zone bogus, whereas no anchor makes it insecure."""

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


class Row(msgspec.Struct, frozen=True, gc=False, omit_defaults=True):
    """The persistent RFC 5011 state of one key of a zone that has a trust anchor.

    *dnskey* is its rdata without the revoked flag; *since_s* is when it entered *state*.
    """

    zone: WireName
    dnskey: Annotated[bytes, msgspec.Meta(min_length=4)]
    state: KeyState
    since_s: float
    signers: frozenset[bytes] = frozenset()
    """The `digest` of each trusted key that has signed this key throughout its hold-down time. A
    key that has ever been configured has none, and so is trusted only while it is configured."""
    was_last: bool = False
    """Whether the zone had no trusted key left after it revoked this one."""
    is_imported: bool = False
    """Whether the key was accepted by release 1.2.0 or earlier."""

    @property
    def digest(self) -> bytes:
        """The SHA-256 digest of the zone and the key."""
        return digest_of(self.zone, self.dnskey).digest

    @property
    def is_pending(self) -> bool:
        """Whether the key is in its hold-down time."""
        return self.state is KeyState.ADD_PENDING

    @property
    def is_accepted(self) -> bool:
        """Whether the key is neither pending nor revoked."""
        return self.state in (KeyState.VALID, KeyState.MISSING)

    @property
    def is_revoked(self) -> bool:
        """Whether the zone has ever revoked the key."""
        return self.state in (KeyState.REVOKED, KeyState.REMOVED)


class _Zone:
    """The trust anchors of one zone."""

    def __init__(self) -> None:
        self.configured: list[DsRecord] = []
        self.rows: dict[bytes, Row] = {}
        self.next_refresh_s = 0.0

    def is_configured(self, row: Row) -> bool:
        """Return whether the configuration lists the key in *row*."""
        return any(_is_digest_of(anchor, row.zone, row.dnskey) for anchor in self.configured)

    def put(self, row: Row) -> None:
        """Store *row*. A configured key has neither signers nor a hold-down time."""
        if self.is_configured(row):
            state = KeyState.VALID if row.is_pending else row.state
            row = replace(row, state=state, signers=frozenset())
        self.rows[row.dnskey] = row

    def in_force(self, more: Iterable[Row] = ()) -> list[Row]:
        """Return the rows of the configured keys and their descendants, among the zone's own rows
        and *more*."""
        rows = [*self.rows.values(), *more]
        found = list(filter(self.is_configured, rows))
        for signer in found:  # The list grows meanwhile.
            if not signer.is_pending:
                digest = signer.digest
                found += [row for row in rows if digest in row.signers and row not in found]
        return found

    def trusted(self) -> list[DsRecord]:
        """Return the DS records of the trusted keys."""
        rows = sorted(self.in_force(), key=lambda row: row.dnskey)
        seen = [digest_of(row.zone, row.dnskey) for row in rows if row.is_accepted]
        revoked = [row for row in rows if row.is_revoked]
        return seen + [
            anchor
            for anchor in self.configured
            if anchor not in seen
            and not any(_is_digest_of(anchor, row.zone, row.dnskey) for row in revoked)
        ]

    def adopt(self, rows: Sequence[Row]) -> None:
        """Take over *rows* of this zone from other nodes; see `Anchors.adopt`."""
        own = list(self.rows.values())
        settled = {row.dnskey for row in self.in_force() if not row.is_pending}
        settled |= {row.dnskey for row in own if not row.signers}
        offered = [
            row for row in rows if row.dnskey not in settled and not (own and row.is_pending)
        ]
        for row in self.in_force(offered):
            if row.dnskey not in settled:
                self.put(replace(row, was_last=False))
            if not row.is_pending:
                settled.add(row.dnskey)
        for row in (*own, *rows):
            known = self.rows.get(row.dnskey)
            if row.is_revoked and known is not None and not known.is_revoked:
                self.put(replace(known, state=row.state, since_s=row.since_s))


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
        return next(filter(self._zones.__contains__, ancestors(name)), None)

    def ds_records(self, zone: WireName) -> tuple[DsRecord, ...]:
        """Return the current trust anchors of *zone* as DS records."""
        anchored = self._zones[zone]
        if trusted := anchored.trusted():
            return tuple(trusted)
        return () if any(row.was_last for row in anchored.in_force()) else (_NO_KEY,)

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

    def rows_in_force(self) -> list[Row]:
        """Return the state of the configured keys and of their descendants."""
        return [row for zone in self._zones.values() for row in zone.in_force()]

    def is_configured(self, row: Row) -> bool:
        """Return whether the configuration lists the key in *row*."""
        return row.zone in self._zones and self._zones[row.zone].is_configured(row)

    def load(self, rows: Iterable[Row]) -> None:
        """Replace the state by *rows*; those of zones without a trust anchor are ignored."""
        for zone in self._zones.values():
            zone.rows = {}
        for row in rows:
            if row.zone in self._zones:
                self._zones[row.zone].put(row)
        self._update_core(self._zones)

    def adopt(self, rows: Collection[Row]) -> None:
        """Take over the revocations in the *rows* of other nodes, and the keys that descend from a
        key that is configured here. Pending keys are taken only for a zone that was never seen."""
        for name, zone in self._zones.items():
            zone.adopt([row for row in rows if row.zone == name])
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
        signed_by: Collection[tuple[int, int]] | None = None,
    ) -> bool:
        """Update the anchors from *keys*, the DNSKEY RRset of *zone*, whose signature by an anchor
        was just verified.

        *revoked* are the keys that have the REVOKE flag and have signed the RRset themselves.
        *signed_by* has the key tag and algorithm of each verified signature; by default, all
        trusted keys have signed. Return whether the persistent state (`rows`) has changed.
        """
        anchored = self._zones[zone]
        half = min(15 * DAY_S, original_ttl_s / 2, signature_left_s / 2)
        anchored.next_refresh_s = now_s + max(3600, half)
        before = dict(anchored.rows)
        hold_down_s = max(ADD_HOLD_DOWN_S, original_ttl_s)
        seen = {_without_revoked(key.rdata) for key in keys if not key.is_revoked}
        for key in revoked:
            self._revoke(zone, anchored, _without_revoked(key.rdata), now_s)
        signers = self._signers(zone, keys, signed_by)
        for rdata in sorted(seen):
            fresh = Row(zone, rdata, KeyState.ADD_PENDING, now_s, signers)
            self._on_key_present(anchored, fresh, hold_down_s)
        for rdata, row in list(anchored.rows.items()):
            if rdata not in seen:
                self._on_key_missing(anchored, row, now_s)
        self._update_core([zone])
        return anchored.rows != before

    def _signers(
        self, zone: WireName, keys: Sequence[ZoneKey], signed_by: Collection[tuple[int, int]] | None
    ) -> frozenset[bytes]:
        """Return the digests of the trusted *keys* that have certainly signed. If two of them have
        the same tag, neither counts, because one could pose as the other."""
        trusted = [key for key in keys if not key.is_revoked and self.is_anchor(zone, key)]
        tags = [(key.tag, key.algorithm) for key in trusted]
        return frozenset(
            digest_of(zone, key.rdata).digest
            for key, tag in zip(trusted, tags, strict=True)
            if tags.count(tag) == 1 and (signed_by is None or tag in signed_by)
        )

    def _on_key_present(self, anchored: _Zone, fresh: Row, hold_down_s: float) -> None:
        """Process a published key. *fresh* is the row with which its hold-down time would begin."""
        row, now_s, in_force = anchored.rows.get(fresh.dnskey), fresh.since_s, anchored.in_force()
        if row is None or (row.signers and not row.is_revoked and row not in in_force):
            may_wait = fresh.dnskey[1] & _SEP and fresh.dnskey[0] & 1 and fresh.signers
            if anchored.is_configured(fresh) or (may_wait and len(in_force) < KEYS_MAX):
                anchored.put(fresh)
        elif row.state is KeyState.MISSING:
            anchored.put(replace(row, state=KeyState.VALID, since_s=now_s))
        elif row.is_pending and fresh.signers:
            signers = row.signers & fresh.signers
            if not signers:
                anchored.put(fresh)  # The hold-down time starts over (section 2.2).
            elif now_s - row.since_s >= hold_down_s:
                anchored.put(replace(fresh, state=KeyState.VALID, signers=signers))
            else:
                anchored.put(replace(row, signers=signers))

    def _revoke(self, zone: WireName, anchored: _Zone, rdata: bytes, now_s: float) -> None:
        """Process the revocation of the DNSKEY *rdata* of *zone*. A trust anchor is marked as
        revoked, a key that was waiting to become one is forgotten, and an unknown key is
        ignored."""
        row = anchored.rows.get(rdata)
        is_anchor = any(_is_digest_of(anchor, zone, rdata) for anchor in anchored.configured)
        if row is None and not is_anchor:
            return
        if row is None or row.is_accepted:
            row = Row(zone, rdata, KeyState.REVOKED, now_s, row.signers if row else frozenset())
            anchored.put(row)
            if not anchored.trusted():
                anchored.put(replace(row, was_last=True))
        elif row.is_pending:
            del anchored.rows[rdata]

    def _on_key_missing(self, anchored: _Zone, row: Row, now_s: float) -> None:
        match row.state:
            case KeyState.ADD_PENDING:
                del anchored.rows[row.dnskey]
            case KeyState.VALID:
                anchored.rows[row.dnskey] = replace(row, state=KeyState.MISSING, since_s=now_s)
            case KeyState.REVOKED if now_s - row.since_s >= REMOVE_HOLD_DOWN_S:
                anchored.rows[row.dnskey] = replace(row, state=KeyState.REMOVED, since_s=now_s)
            case _:
                pass


class NegativeAnchors:
    """Names at and below which nothing is validated (RFC 7646), each until it expires. Every change
    is passed on to *core*, the native validator, if there is one. The key of one of the *sets*
    stands for its domains."""

    def __init__(
        self, names: Iterable[WireName] = (), core: Any = None, sets: DomainSets = NO_SETS
    ):
        self._core, self._sets = core, sets
        self._until_s: dict[WireName, float | None] = dict.fromkeys(names)
        self._update_core()

    def _update_core(self) -> None:
        if self._core is not None:
            self._core.set_negative_anchors(self._until_s, self._sets)

    def add(self, name: WireName, until_s: float | None = None) -> None:
        """Turn validation off at and below *name* until *until_s*, None for ever."""
        self._until_s[name] = until_s
        self._update_core()

    def add_temporary(self, other: NegativeAnchors, now_s: float) -> None:
        """Add those anchors of *other* that expire. They come from the NTA command, and so are the
        same for all settings."""
        for name, until_s in other.current(now_s):
            if until_s is not None:
                self.add(name, until_s)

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
            if self._sets.set_of(above) in self._until_s:
                return above
        return None


def _without_revoked(rdata: bytes) -> bytes:
    """Return the rdata of a DNSKEY without its revoked flag, which also changes the key tag."""
    return bytes((rdata[0], rdata[1] & ~REVOKED & 0xFF)) + rdata[2:]


def _is_digest_of(anchor: DsRecord, zone: WireName, rdata: bytes) -> bool:
    return anchor.tag == key_tag(rdata) and ZoneKey(rdata).matches(zone, anchor)
