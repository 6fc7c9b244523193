"""Starts the waits of a zone's keys again if their dates can't be trusted. No I/O."""

from typing import Final

from msgspec.structs import replace

from dns_node.service.keys.zone_keys import MARGIN_S, ZoneKeys, after_caches_ms
from dns_node.store.cached_ttls import CACHED_S_MAX

_WAIT_MS_MAX: Final = after_caches_ms(0, CACHED_S_MAX)


def restart_waits(keys: ZoneKeys, now_ms: int, not_before_ms: int) -> ZoneKeys:
    """Return *keys* without dates that a wrong clock has written.

    A wait starts again at *now_ms*, in full, if it began in the future or before *not_before_ms*.
    The lifetime of a key that began in the future starts at *now_ms* too.
    """
    latest_ms = now_ms + MARGIN_S * 1000
    dated = (
        replace(key, since_ms=now_ms) if key.since_ms > latest_ms else key for key in keys.keys
    )
    keys = replace(keys, keys=tuple(dated))
    deadline_ms = max(keys.until_ms, keys.delegation_ms)
    if keys.since_ms:
        is_false = keys.since_ms > latest_ms or (deadline_ms and keys.since_ms < not_before_ms)
    else:  # Earlier releases did not note when a new zone's wait began.
        is_false = deadline_ms > latest_ms + _WAIT_MS_MAX
    if not is_false:
        return keys

    def postponed(until_ms: int) -> int:
        wait_ms = min(max(0, until_ms - keys.since_ms), _WAIT_MS_MAX)
        return now_ms + wait_ms if until_ms else 0

    return replace(
        keys,
        since_ms=now_ms,
        until_ms=postponed(keys.until_ms),
        delegation_ms=postponed(keys.delegation_ms),
    )
