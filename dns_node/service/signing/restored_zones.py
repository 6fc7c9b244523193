"""The rules for the keys and the serial of a zone whose earlier contents are restored.

Records go back in time, but keys and serials don't: the parent zone trusts the latest keys, and
secondary servers have the latest serial.
"""

from collections.abc import Sequence
from typing import Final

from dns_node.dns.zone.signed import is_signed
from dns_node.service.keys.zone_keys import ZoneKeys
from dns_node.service.requests.compose import serial_floor
from dns_node.service.signing.zone_signing import is_signed_by, last_serial
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.soa import is_later

COUNTED_MAX: Final = 1 << 28
"""A serial that is less than this beyond a restored one has been counted up from there. A larger
distance means that somebody has set the serial on purpose."""


def needs_our_keys(versions: Sequence[Node], zone_keys: ZoneKeys, *, is_awaited: bool) -> bool:
    """Return whether restored contents must be signed with *zone_keys*, the zone's stored keys.

    *versions* are the zone's apex nodes, from the latest to the one that is restored. *is_awaited*
    means that the zone does not exist, and is to be signed when it appears.
    """
    latest, restored = versions[0], versions[-1]
    if is_awaited or (is_signed(restored) and is_signed_by(restored, zone_keys)):
        return True
    if not is_signed(latest) and not is_signed(restored):
        return False
    # Retired keys are not stored, so only the last signatures show who has signed the zone.
    return is_signed_by(next(filter(is_signed, versions)), zone_keys)


def is_counted_from_restore(snapshot: StoreSnapshot, apex: WireName) -> bool:
    """Return whether the serial of the zone at *apex* has only been counted up since a restore."""
    restored, last = snapshot.retired_serial(apex), last_serial(snapshot, apex)
    return restored is not None and last is not None and (last - restored) % (1 << 32) < COUNTED_MAX


def would_go_back(snapshot: StoreSnapshot, apex: WireName, serial: int, now_ms: int) -> bool:
    """Return whether *serial* counts as later than that of the zone at *apex* only because a
    restore has raised the zone's serial far beyond today's date.

    For example, 1 is later than 2200000000 (RFC 1982 section 3.2). But a secondary server that
    still has a date would refuse it, and the date of the next change would be a step back.
    """
    restored, last = snapshot.retired_serial(apex), last_serial(snapshot, apex)
    today = serial_floor(now_ms)
    if restored is None or last is None or not today or not is_later(restored, today):
        return False
    is_counted = is_counted_from_restore(snapshot, apex)
    return is_counted and is_later(serial, last) and is_later(today, serial)
