"""State machine for adding a zone's first DS record and removing its last one.

A zone becomes secure in three steps:

1. ``early``: the zone is signed, but caches may still hold unsigned records, which a DS record
   would make bogus. No CDS or CDNSKEY records are published (RFC 7583 section 3.3.5).
2. ``offered``: CDS and CDNSKEY records, and RFC 9615 signals, ask the parent for a DS record.
3. ``secure``: a DS record was seen at the parent, so the signals are removed.

A zone that is becoming insecure is ``ending``: CDS and CDNSKEY ask the parent to delete the DS
record (RFC 8078 section 4). The signatures are removed once that record has expired from caches.
A parent without a DS record may have had one a moment ago, so the zone waits in that case too.

A zone that was imported already signed, or signed by an earlier release, is ``unknown``: it has CDS
and CDNSKEY records, but no signals until the parent is seen to have no DS record.
"""

from msgspec.structs import replace

from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.waits import restart_waits
from dns_node.service.keys.zone_keys import (
    EARLY,
    ENDING,
    KEY_TTL_S,
    OFFERED,
    SECURE,
    UNKNOWN,
    WANTED,
    ZoneKeys,
    after_caches_ms,
    describe_waiting,
    time_text,
)


def begin_early(keys: ZoneKeys, longest_ttl_s: int, now_ms: int) -> ZoneKeys:
    """Return *keys* in the state for a newly signed zone: CDS records are withheld until the
    unsigned records have expired from caches."""
    until_ms = after_caches_ms(now_ms, longest_ttl_s)
    return replace(keys, delegation=EARLY, delegation_ms=until_ms, since_ms=now_ms)


def begin_ending(keys: ZoneKeys, parent: ParentDs, now_ms: int) -> ZoneKeys:
    """Return *keys* in the state that asks the *parent* to delete the zone's DS records. If it has
    none, the wait for caches begins."""
    keys = restart_waits(keys, now_ms, 0)  # The wait of a rollover shares `since_ms`.
    ds_ttl_s = max(parent.cached_s, keys.ds_ttl_s)
    keys = replace(keys, delegation=ENDING, delegation_ms=0, ds_ttl_s=ds_ttl_s, since_ms=now_ms)
    return follow_parent(keys, now_ms, parent)


def cancel_ending(keys: ZoneKeys, longest_ttl_s: int, now_ms: int) -> ZoneKeys:
    """Return the *keys* of a zone that stays signed after all. If the parent has no DS record, the
    zone may have been signed only just now, so it waits like a new one."""
    if keys.delegation_ms:
        return begin_early(keys, longest_ttl_s, now_ms)
    return with_delegation(keys, OFFERED)


def with_delegation(keys: ZoneKeys, delegation: str) -> ZoneKeys:
    """Return *keys* with the state of the zone's DS record set to *delegation*, and no waiting
    period."""
    return replace(keys, delegation=delegation, delegation_ms=0)


def follow_parent(keys: ZoneKeys, now_ms: int, parent: ParentDs | None) -> ZoneKeys:
    """Return *keys* with the delegation state advanced according to the time and the *parent*'s DS
    records (None if they are unknown)."""
    if keys.delegation == EARLY:
        return keys if now_ms < keys.delegation_ms else with_delegation(keys, OFFERED)
    if parent is None:
        return keys
    if keys.delegation == ENDING or keys.find(WANTED):
        # Some parents give a new DS record a short TTL at first; caches keep the old one longer.
        keys = replace(keys, ds_ttl_s=max(keys.ds_ttl_s, parent.ttl_s))
    if keys.delegation == ENDING:
        if bool(parent.records) != bool(keys.delegation_ms):
            return keys
        gone_ms = after_caches_ms(now_ms, max(keys.ds_ttl_s, KEY_TTL_S))
        return replace(keys, delegation_ms=0 if parent.records else gone_ms, since_ms=now_ms)
    if parent.common:
        return with_delegation(keys, SECURE)
    is_missing = keys.delegation == UNKNOWN and not parent.records
    return with_delegation(keys, OFFERED) if is_missing else keys


def may_end(keys: ZoneKeys, now_ms: int, parent: ParentDs | None) -> bool:
    """Return whether the zone can be unsigned: the *parent* has had no DS record for a full TTL."""
    is_gone = parent is not None and not parent.records
    return keys.delegation == ENDING and is_gone and 0 < keys.delegation_ms <= now_ms


def describe_ending(keys: ZoneKeys, now_ms: int, *, is_blocked: bool = False) -> str:
    """Return a status line for a zone being unsigned: the pending step, since when, and who must
    act. For *is_blocked*, see `describe_waiting`."""
    since = time_text(keys.since_ms)
    if not keys.delegation_ms:
        todo = "remove the DS record from the parent zone, unless that follows CDS records"
        return f"YOUR TURN: {todo} (since {since})"
    minutes = max(0, keys.delegation_ms - now_ms) // 60_000 + 1
    wait = f"the parent zone has no DS record; caches need {minutes} min to forget it"
    return describe_waiting(wait, since, is_blocked=is_blocked)
