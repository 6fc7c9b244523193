"""The keys of a zone that this cluster signs, and the steps of a key rollover. No I/O.

Either one key signs everything, or a KSK signs the keys and a ZSK signs the rest. Every rollover
follows the same steps (RFC 6781 section 4.1), which also satisfy RFC 6840 section 5.11 when the
algorithm changes:

1. ``signing``: the new keys sign too. Wait until all cached records have the new signatures.
2. ``published``: the new DNSKEY records are added. Wait until all caches have them.
3. ``wanted``: CDS and CDNSKEY request the new DS record. Wait until the parent has only that record
   and the old one has expired from caches.
4. ``active``: the old keys become ``leaving`` and their DNSKEY records are removed. Wait until
   these have expired from caches.
5. The old signatures are removed and the old keys are deleted.

Each step begins only when the previous state can no longer be cached anywhere. A ZSK has no DS
record, so it skips step 3.

No step is taken while the operator manages the keys one by one (`custom_keys`).
"""

import base64
import json
import time
from collections.abc import Collection, Iterable, Mapping
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.dnssec.keys import DIGESTS, ZoneKey, digest_of
from dns_node.dns.dnssec.records import parse_ds
from dns_node.dns.dnssec.signing import CSK, KSK, ZSK, SigningKey
from dns_node.dns.zone.nsec3_chain import PARAMETERS_RRSET
from dns_node.store.cached_ttls import CACHED_S_MAX
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY

KEY_TTL_S: Final = 3600
MARGIN_S: Final = 300
"""Safety margin added to every wait, for slow nodes and clock skew."""
LIFETIME_S_MIN: Final = 86_400
LIFETIME_S_MAX: Final = 100 * 365 * 86_400

SIGNING, PUBLISHED, WANTED, ACTIVE, LEAVING = "signing", "published", "wanted", "active", "leaving"
STANDBY, UNUSED = "standby", "unused"
"""The states of a key that does not sign, with and without a DNSKEY record."""
UNKNOWN, EARLY, OFFERED, SECURE, ENDING = "unknown", "early", "offered", "secure", "ending"
"""The states of a zone's DS record at its parent; the module `delegation` explains them."""

DELETE_CDS: Final = RRset(CDS, KEY_TTL_S, (bytes(5),))
DELETE_CDNSKEY: Final = RRset(CDNSKEY, KEY_TTL_S, (b"\0\0\3\0\0",))
"""The CDS and CDNSKEY records that ask the parent to remove all DS records (RFC 8078 section 4,
with erratum 5049)."""

_SUSPENDED_MS: Final = 1000 * 365 * 86_400_000
"""Added to the stored end of a wait to mark the wait as suspended."""

ParentSet = tuple[frozenset[bytes], int]
"""The DS records of the parent's servers, and their TTL."""


class ZoneSigningKey(msgspec.Struct, frozen=True):
    """A key pair and its rollover state. Unless *lifetime_s* is 0, the key is due for a rollover
    that long after *since_ms* (Unix time). A lifetime requires schema 9."""

    pair: SigningKey
    state: str
    lifetime_s: int = 0
    since_ms: int = 0

    @property
    def is_active(self) -> bool:
        """Whether the key signs."""
        return self.state not in (STANDBY, UNUSED)

    @property
    def is_published(self) -> bool:
        """Whether the key has a DNSKEY record while the zone is signed."""
        return self.state not in (SIGNING, LEAVING, UNUSED)


class ZoneKeys(msgspec.Struct, frozen=True):
    """The keys and the signing state of a zone. Times in ms are Unix times.

    - *until_ms*: the earliest time for the next rollover step; *since_ms*: when this step began.
    - *ds_ttl_s*: the longest TTL seen on the old DS records.
    - *is_hashed*: the zone uses NSEC3; *has_opt_out*: with opt-out for unsigned delegations.
    - *guests*: DNSKEY records of the zone's previous signer, kept until its signatures have expired
      from caches.
    - *is_manual*: each rollover step waits for the operator's confirmation.
    - *is_adopted*: the keys were imported, so existing signatures may be invalid.
    - *delegation*: the state of the DS record at the parent; *delegation_ms*: the earliest time for
      its next step.
    - *signal_domains*: the domains below which the zone has or had bootstrapping signals for other
      zones (`bootstrap_signals`).
    - *other_keys*: DNSKEY records of other signers (RFC 8901), kept until a user removes them.
    - *is_custom*: the operator sets the state of each key (`custom_keys`); requires schema 9.
    - *is_suspended*: a server has lacked this step for too long, so the waits must start again.

    *delegation*, *delegation_ms* and *signal_domains* require schema 2; *other_keys*, schema 5.
    """

    keys: tuple[ZoneSigningKey, ...]
    until_ms: int = 0
    ds_ttl_s: int = 0
    is_hashed: bool = False
    guests: tuple[bytes, ...] = ()
    since_ms: int = 0
    is_manual: bool = False
    is_adopted: bool = False
    has_opt_out: bool = False
    delegation: str = UNKNOWN
    delegation_ms: int = 0
    signal_domains: tuple[WireName, ...] = ()
    other_keys: tuple[bytes, ...] = ()
    is_custom: bool = False
    is_suspended: bool = False

    @property
    def signing(self) -> list[SigningKey]:
        """The keys that sign the zone."""
        return [key.pair for key in self.keys if key.is_active]

    @property
    def published(self) -> set[bytes]:
        """The data of the zone's DNSKEY records."""
        shown = (key.pair.dnskey for key in self.keys if key.is_published)
        return {*shown, *self.guests, *self.other_keys} if self.signing else set()

    @property
    def other_ksks(self) -> list[SigningKey]:
        """The public keys of other signers that need a DS record."""
        return [SigningKey(dnskey, b"") for dnskey in self.other_keys if dnskey[1] & 1]

    def select(self, *states: str) -> list[SigningKey]:
        """Return the key pairs whose rollover state is one of *states*."""
        return [key.pair for key in self.keys if key.state in states]

    def find(self, *states: str) -> SigningKey | None:
        """Return the first key in one of *states*."""
        return next(iter(self.select(*states)), None)

    @property
    def for_parent(self) -> list[SigningKey]:
        """The keys whose DS records the parent should have."""
        wanted = self.select(WANTED) or self.select(ACTIVE)
        entries = [key for key in wanted if key.role != ZSK]
        return [key for key in entries if key.is_sep] or entries

    @property
    def is_separate(self) -> bool:
        """Whether the zone uses a separate KSK and ZSK, or will after the current rollover."""
        return self.keys[-1].pair.role != CSK

    @property
    def newest(self) -> list[ZoneSigningKey]:
        """The keys that remain after the current rollover: the CSK, or the KSK and the ZSK. Any
        key of a custom set may remain."""
        if self.is_custom:
            return list(self.keys)
        by_role = {key.pair.role: key for key in self.keys}
        return [by_role[role] for role in ((KSK, ZSK) if self.is_separate else (CSK,))]

    @property
    def is_rolling(self) -> bool:
        """Whether keys are being replaced."""
        return self.is_custom or bool(self.guests) or any(key.state != ACTIVE for key in self.keys)

    @property
    def is_deprecated(self) -> bool:
        """Whether the zone was taken over with SHA-1 keys, and their rollover has not begun."""
        return self.keys[-1].pair.is_deprecated


def compose_keys(keys: ZoneKeys) -> bytes:
    """Serialize *keys* as JSON. The caller encrypts the result before it is stored."""
    rows = [
        (key.state, _text(key.pair.dnskey), _text(key.pair.private), key.pair.role)
        + ((key.lifetime_s, key.since_ms) if key.lifetime_s else ())
        for key in keys.keys
    ]
    guests = [_text(guest) for guest in keys.guests]
    until_ms, delegation_ms = (
        ms + _SUSPENDED_MS if ms and keys.is_suspended else ms
        for ms in (keys.until_ms, keys.delegation_ms)
    )
    state = (until_ms, keys.ds_ttl_s, keys.is_hashed, guests)
    later = (keys.since_ms, keys.is_manual, keys.is_adopted, keys.has_opt_out)
    newest = (keys.delegation, delegation_ms, [_text(each) for each in keys.signal_domains])
    if keys.other_keys or keys.is_custom:
        other_keys = [_text(each) for each in keys.other_keys]
        custom = [True] if keys.is_custom else []
        return json.dumps([rows, *state, *later, *newest, other_keys, *custom]).encode()
    # The release for schema 1 can't read more fields than it knows.
    is_plain = newest == (UNKNOWN, 0, [])
    return json.dumps([rows, *state, *later, *(() if is_plain else newest)]).encode()


def _text(octets: bytes) -> str:
    return base64.b64encode(octets).decode()


def parse_keys(plain: bytes) -> ZoneKeys:
    """Parse the output of `compose_keys`, including the formats of earlier releases."""
    rows, until_ms, ds_ttl_s, is_hashed, guests, *later = json.loads(plain)
    read = base64.b64decode
    keys = tuple(
        ZoneSigningKey(SigningKey(read(dnskey), read(private), *more[:1]), state, *more[1:])
        for state, dnskey, private, *more in rows
    )
    others = tuple(map(read, guests))
    found = ZoneKeys(keys, until_ms, ds_ttl_s, is_hashed, others, *later)
    return msgspec.structs.replace(
        found,
        until_ms=found.until_ms % _SUSPENDED_MS,
        delegation_ms=found.delegation_ms % _SUSPENDED_MS,
        is_suspended=max(found.until_ms, found.delegation_ms) >= _SUSPENDED_MS,
        signal_domains=tuple(map(read, found.signal_domains)),
        other_keys=tuple(map(read, found.other_keys)),
    )


def ds_rdata(apex: WireName, key: SigningKey) -> bytes:
    """Return the rdata of the DS record for *key*."""
    ds = digest_of(apex, key.dnskey)
    return ds.tag.to_bytes(2, "big") + bytes((ds.algorithm, ds.digest_type)) + ds.digest


def refers_only_to(apex: WireName, records: Collection[bytes], keys: Iterable[SigningKey]) -> bool:
    """Return whether the DS *records* match each of *keys*, with any digest type, and no other key.
    A record with an unknown digest type is not a match, but is tolerated if its key tag and
    algorithm belong to one of *keys*."""
    found = [parse_ds(rdata) for rdata in records]
    public = [ZoneKey(key.dnskey) for key in keys]
    names = {(key.tag, key.algorithm) for key in public}
    return all(any(key.matches(apex, ds) for ds in found) for key in public) and all(
        any(key.matches(apex, ds) for key in public)
        if ds.digest_type in DIGESTS
        else (ds.tag, ds.algorithm) in names
        for ds in found
    )


@lru_cache(maxsize=256)
def own_rrsets(apex: WireName, keys: ZoneKeys) -> tuple[RRset, ...]:
    """Return the RRsets that signing adds at the apex: DNSKEY, CDS and CDNSKEY (RFC 7344), and
    NSEC3PARAM if the zone uses NSEC3."""
    dnskeys = RRset(DNSKEY, KEY_TTL_S, tuple(sorted(keys.published)))
    found = (dnskeys, *parent_rrsets(apex, keys))
    return (*found, PARAMETERS_RRSET) if keys.is_hashed else found


def parent_rrsets(apex: WireName, keys: ZoneKeys) -> tuple[RRset, ...]:
    """Return the zone's CDNSKEY and CDS RRsets; none while caches may still hold unsigned data."""
    if keys.delegation == EARLY:
        return ()
    if keys.delegation == ENDING:
        return DELETE_CDNSKEY, DELETE_CDS
    assert keys.for_parent, "a signed zone has an active key"
    wanted = [*keys.for_parent, *keys.other_ksks]
    return (
        RRset(CDNSKEY, KEY_TTL_S, tuple(sorted(key.dnskey for key in wanted))),
        RRset(CDS, KEY_TTL_S, tuple(sorted(ds_rdata(apex, key) for key in wanted))),
    )


def active_keys(pairs: Iterable[SigningKey]) -> ZoneKeys:
    """Return the initial `ZoneKeys` for a zone, with all of *pairs* active."""
    return ZoneKeys(tuple(ZoneSigningKey(pair, ACTIVE) for pair in pairs))


def take_over(
    apex: WireName,
    given: Collection[SigningKey],
    published: Collection[bytes],
    ttl_s: int,
    now_ms: int,
    *,
    is_forced: bool = False,
) -> ZoneKeys:
    """Return the `ZoneKeys` for taking over a zone that was signed elsewhere.

    *given* are the imported private keys; any that are not among the zone's *published* DNSKEY
    records are ignored. *ttl_s* is the longest TTL that may be cached.

    The remaining keys must be one key with flags 257, and optionally one with flags 256. The zone
    must use no other algorithm than theirs (RFC 6840 section 5.11). If the zone has further keys
    with flags 257, *is_forced* is required, because the DS record may refer to one of them. Raises
    InputError if any of these conditions is not met.
    """
    by_key = {rdata[2:]: rdata for rdata in published}
    found = [
        msgspec.structs.replace(key, dnskey=by_key[key.dnskey[2:]], role=CSK)
        for key in given
        if key.dnskey[2:] in by_key
    ]
    flags = sorted(int.from_bytes(key.dnskey[:2], "big") for key in found)
    name = name_text(apex)
    if 257 not in flags:
        tags = [str(digest_of(apex, rdata).tag) for rdata in published if rdata[1] & 1]
        what = "was signed elsewhere, and not with this key."
        hint = "Give the key with the flags 257 that signs it."
        hint += f" Its key tag is {' or '.join(tags)}." if tags else " It has none."
        raise InputError([Problem(name, what, hint)])
    algorithms = {rdata[3] for rdata in published}
    if flags not in ([257], [256, 257]) or algorithms != {key.algorithm for key in found}:
        what = "has several keys for the same role, or several algorithms."
        hint = "First end the rollover on the other server, or give only the keys that sign."
        raise InputError([Problem(name, what, hint)])
    if len(found) == 2:
        found = [
            msgspec.structs.replace(key, role=KSK if key.dnskey[1] & 1 else ZSK) for key in found
        ]
    guests = tuple(sorted(set(published) - {key.dnskey for key in found}))
    if any(guest[1] & 1 for guest in guests) and not is_forced:
        what = "has several keys with the flags 257."
        hint = "First end their rollover on the other server. If the DS record in the parent zone"
        raise InputError([Problem(name, what, f"{hint} is for the one that you gave, add force.")])
    until_ms = after_caches_ms(now_ms, max(ttl_s, KEY_TTL_S)) if guests else 0
    return msgspec.structs.replace(
        active_keys(found), until_ms=until_ms, guests=guests, since_ms=now_ms, is_adopted=True
    )


def begin_rollover(
    keys: ZoneKeys, fresh: Iterable[SigningKey], longest_ttl_s: int, now_ms: int
) -> ZoneKeys:
    """Return *keys* with the *fresh* keys added, starting a rollover of the keys in the same
    roles. They inherit the lifetimes; a CSK inherits that of the KSK."""
    assert not keys.is_rolling
    ksk_s, zsk_s = keys.newest[0].lifetime_s, keys.newest[-1].lifetime_s
    lifetimes = ((pair, zsk_s if pair.role == ZSK else ksk_s) for pair in fresh)
    successors = (
        ZoneSigningKey(pair, SIGNING, lifetime_s, now_ms if lifetime_s else 0)
        for pair, lifetime_s in lifetimes
    )
    added = (*keys.keys, *successors)
    until_ms = after_caches_ms(now_ms, longest_ttl_s)
    return msgspec.structs.replace(keys, keys=added, until_ms=until_ms, ds_ttl_s=0, since_ms=now_ms)


def after_caches_ms(now_ms: int, ttl_s: int) -> int:
    """Return the time by which records with *ttl_s*, last served at *now_ms*, have left all
    caches."""
    return now_ms + (min(ttl_s, CACHED_S_MAX) + MARGIN_S) * 1000


def _may_step(keys: ZoneKeys, now_ms: int) -> bool:
    has_steps = keys.is_rolling and not keys.is_custom and keys.delegation != ENDING
    return has_steps and now_ms >= keys.until_ms


def next_step(
    apex: WireName, keys: ZoneKeys, now_ms: int, parent: ParentSet | None
) -> ZoneKeys | None:
    """Return *keys* after the next rollover step, or None if no step is due. *parent* is None if
    the parent's DS records are unknown."""
    if not _may_step(keys, now_ms):
        return None
    if keys.find(SIGNING):
        return _moved(keys, {SIGNING: PUBLISHED}, after_caches_ms(now_ms, KEY_TTL_S), now_ms)
    if fresh := keys.select(PUBLISHED):
        if any(key.role != ZSK for key in fresh):
            return _moved(keys, {PUBLISHED: WANTED}, 0, now_ms)
        return _switched(keys, now_ms)
    if keys.find(WANTED):
        if keys.until_ms:
            return _switched(keys, now_ms)
        if parent is None:
            return None
        others = keys.other_ksks
        own = [ds for ds in parent[0] if not any(refers_only_to(apex, [ds], [k]) for k in others)]
        if not refers_only_to(apex, own, keys.for_parent):
            # Resolvers that have cached the old DS record still need the old key.
            return None
        ttl_s = max(parent[1], keys.ds_ttl_s, KEY_TTL_S)
        return _moved(keys, {}, after_caches_ms(now_ms, ttl_s), now_ms)
    left = tuple(key for key in keys.keys if key.state != LEAVING)
    return msgspec.structs.replace(
        keys, keys=left, until_ms=0, ds_ttl_s=0, guests=(), since_ms=now_ms, is_adopted=False
    )


def _switched(keys: ZoneKeys, now_ms: int) -> ZoneKeys:
    """Return *keys* with the new keys ``active`` and the keys that they replace ``leaving``, which
    withdraws the old DNSKEY records."""
    roles = {key.role for key in keys.select(PUBLISHED, WANTED)}
    is_whole = CSK in roles or len(roles) == 2
    moved_keys = []
    for key in keys.keys:
        state = ACTIVE
        if key.state == ACTIVE and (is_whole or key.pair.role in roles):
            state = LEAVING
        moved_keys.append(msgspec.structs.replace(key, state=state))
    until_ms = after_caches_ms(now_ms, KEY_TTL_S)
    return msgspec.structs.replace(keys, keys=tuple(moved_keys), until_ms=until_ms, since_ms=now_ms)


def _moved(keys: ZoneKeys, states: Mapping[str, str], until_ms: int, now_ms: int) -> ZoneKeys:
    moved = (
        msgspec.structs.replace(key, state=states.get(key.state, key.state)) for key in keys.keys
    )
    return msgspec.structs.replace(keys, keys=tuple(moved), until_ms=until_ms, since_ms=now_ms)


_NEXT: Final = {
    SIGNING: "publish the DNSKEY record of the new key",
    PUBLISHED: "ask the parent zone for the new DS record",
    WANTED: "remove the DNSKEY record of the old key",
    LEAVING: "remove the signatures of the old key",
}
"""For each rollover state, the description of the next step that operators are shown."""


def is_changing(keys: ZoneKeys, stepped: ZoneKeys) -> bool:
    """Return whether the step from *keys* to *stepped* changes the zone, not just a waiting
    time."""
    return (keys.keys, keys.guests) != (stepped.keys, stepped.guests)


def waits_for_parent(keys: ZoneKeys) -> bool:
    """Return whether the parent zone has to replace or remove the DS record next."""
    if keys.delegation == ENDING:
        return not keys.delegation_ms
    return keys.find(WANTED) is not None and not keys.until_ms


def needs_operator(keys: ZoneKeys, now_ms: int) -> bool:
    """Return whether a rollover, or unsigning the zone, is waiting for the operator."""
    is_due = _may_step(keys, now_ms) and not keys.is_suspended
    return waits_for_parent(keys) or (keys.is_manual and is_due)


def describe_step(keys: ZoneKeys, now_ms: int, *, is_blocked: bool = False) -> str:
    """Return a status line for the rollover: the pending step, since when, and who must act.
    Returns '' if there is no rollover. For *is_blocked*, see `describe_waiting`."""
    if not keys.is_rolling:
        return ""
    since = time_text(keys.since_ms)
    if keys.is_custom:
        return (
            "the keys are managed through the PowerDNS API; automatic rollovers resume when only "
            f"an active CSK, or an active KSK and ZSK, are left (since {since})"
        )
    if not needs_operator(keys, now_ms):
        from_ms = keys.since_ms if keys.is_suspended else now_ms
        minutes = max(0, keys.until_ms - from_ms) // 60_000 + 1
        wait = _describe_wait(keys, minutes)
        return describe_waiting(wait, since, is_blocked=is_blocked, is_manual=keys.is_manual)
    if keys.find(WANTED) and not keys.until_ms:
        todo = "replace the DS record in the parent zone by the one above"
        return f"YOUR TURN: {todo} (since {since})"
    return f"YOUR TURN: the next step can be taken, to {_describe_next(keys)} (since {since})"


def describe_waiting(wait: str, since: str, *, is_blocked: bool, is_manual: bool = False) -> str:
    """Return a status line for a *wait* that began at the time *since*. It says that nobody has to
    act, unless the step *is_blocked* by a fault, such as a server that is behind."""
    if is_blocked:
        return f"{wait} (since {since})"
    who = "nobody has to act yet" if is_manual else "nobody has to act"
    return f"{wait} (since {since}; {who})"


def advise_rollover(apex: WireName) -> str:
    """Return the warning for a zone whose keys are `ZoneKeys.is_deprecated`."""
    return (
        "Its keys use SHA-1, which many resolvers no longer validate. Once only this cluster "
        f"answers for the zone, replace them: DNSSEC {name_text(apex)} roll"
    )


def time_text(time_ms: float) -> str:
    """Format a Unix time in ms as UTC, to the minute."""
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(time_ms / 1000))


def _describe_wait(keys: ZoneKeys, minutes: int) -> str:
    if keys.find(SIGNING):
        return f"the new key signs already; its DNSKEY record follows in {minutes} min"
    if keys.find(PUBLISHED):
        return f"the new key is published; caches need {minutes} min to learn it"
    if keys.find(WANTED):
        return f"the parent zone has the new DS record; caches need {minutes} min to forget the old"
    if keys.guests:
        return f"the former keys stay for {minutes} min: caches have their signatures"
    return f"the old key is gone; caches need {minutes} min to forget it"


def _describe_next(keys: ZoneKeys) -> str:
    if keys.guests:
        return "remove the DNSKEY records of the former keys"
    state = next(state for state in _NEXT if keys.find(state))
    if state == PUBLISHED and all(key.role == ZSK for key in keys.select(PUBLISHED)):
        state = WANTED  # The parent need not be asked.
    return _NEXT[state]
