"""Key rollovers on a schedule.

A key's lifetime is stored with the key, and its successor inherits it. When the lifetime ends, the
leader begins the same rollover as the order ``roll``. The old key stays in use until that is done.
"""

from collections.abc import Mapping
from random import Random
from typing import Final

from msgspec import Struct, structs

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.signing import ZSK
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.features.dnssec.key_options import KeyOptions
from dns_node.features.dnssec.signing_plans import plan_keys, plan_rollover, require_zone_keys
from dns_node.service.keys.zone_keys import EARLY, ENDING, ZoneKeys, time_text
from dns_node.service.requests.request import Edits
from dns_node.service.signing.signature_life import DAY_S
from dns_node.service.signing.zone_signing import find_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

NOTICE_S: Final = 7 * DAY_S
"""How long in advance a rollover that needs a new DS record is announced."""


class ScheduledRollover(Struct, frozen=True):
    """The *key* (`csk`, `ksk` or `zsk`) is replaced every *lifetime_s* seconds. Its next rollover
    begins at *next_ms* (Unix time), or as soon afterwards as no other one is under way."""

    key: str
    lifetime_s: int
    next_ms: int

    @property
    def needs_ds(self) -> bool:
        """Whether the DS record in the parent zone has to be replaced."""
        return self.key != ZSK

    @property
    def notice_ms(self) -> int:
        """The time from which the rollover is announced."""
        return self.next_ms - min(NOTICE_S, self.lifetime_s // 4) * 1000

    def __str__(self) -> str:
        lifetime = f"The {self.key.upper()} has a lifetime of {self.lifetime_s / DAY_S:g}d"
        needs = ", and needs a new DS record" if self.needs_ds else ""
        return f"{lifetime}. Its next rollover is due at {time_text(self.next_ms)}{needs}."


def schedule_of(zone_keys: ZoneKeys) -> tuple[ScheduledRollover, ...]:
    """Return the next rollover of each key that has a lifetime."""
    return tuple(
        ScheduledRollover(key.pair.role, key.lifetime_s, key.since_ms + key.lifetime_s * 1000)
        for key in zone_keys.newest
        if key.lifetime_s and zone_keys.delegation != ENDING and not zone_keys.is_custom
    )


def plan_lifetime(
    snapshot: LmdbReader,
    apex: WireName,
    wish: KeyOptions,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Edits | None:
    """Return the edits that give the zone's keys the lifetime in *wish*, or None if they have it.
    The first lifetime of a key counts from *now*. Raises InputError if it could have no effect.
    """
    before, name = require_zone_keys(snapshot, apex, keys), name_text(apex)
    chosen = [key for key in before.newest if wish.only in ("", key.pair.role)]
    if not chosen:
        raise InputError([Problem(name, "one key signs everything.", f"Leave out {wish.only}.")])
    if all(key.lifetime_s == wish.lifetime_s for key in chosen):
        return None
    if wish.lifetime_s:
        _check_schedulable(name, before)
    changed = (
        structs.replace(key, lifetime_s=wish.lifetime_s, since_ms=key.since_ms or now.ms)
        if key in chosen
        else key
        for key in before.keys
    )
    after = structs.replace(before, keys=tuple(changed))
    reason = f"new key lifetimes for {name}"
    return plan_keys(snapshot, apex, after, keys, now, reason, rng, is_whole=False)


def _check_schedulable(name: str, zone_keys: ZoneKeys) -> None:
    if zone_keys.is_custom:
        what = "its keys are managed through the PowerDNS API."
        raise InputError([Problem(name, what, "First delete the keys that it no longer needs.")])
    if zone_keys.delegation == ENDING:
        what, order = "its signatures are about to be removed.", "on"
    elif zone_keys.is_deprecated:
        what, order = "its keys use SHA-1, which new keys can't.", "roll"
    elif zone_keys.other_keys and not zone_keys.is_manual:
        what, order = "has another signer, which must publish each new key.", "manual"
    else:
        return
    raise InputError([Problem(name, what, Hint(f"Run DNSSEC {name} {order} first."))])


def plan_scheduled(
    snapshot: LmdbReader, apex: WireName, keys: Mapping[str, bytes], now: SigningTime, rng: Random
) -> Edits | None:
    """Return the edits that begin the rollover of the keys whose lifetime has ended, if any."""
    zone_keys = find_keys(snapshot, apex, keys)
    if zone_keys is None or zone_keys.is_rolling or zone_keys.delegation == EARLY:
        return None
    due = [each.key for each in schedule_of(zone_keys) if each.next_ms <= now.ms]
    if not due:
        return None
    wish = KeyOptions(only="" if len(due) == len(zone_keys.keys) else due[0])
    return plan_rollover(snapshot, apex, wish, keys, now, rng)
