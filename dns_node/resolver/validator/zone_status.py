"""The status of zones: whether they are signed, with which keys, and until when that is valid."""

from collections import OrderedDict
from itertools import islice
from typing import Final

import msgspec

from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.question import ExtendedError, Security
from dns_node.wire.rrset import WireName

TTL_S_MAX: Final = 86_400
INSECURE_TTL_S_MAX: Final = 3600
FAILURE_TTL_S_MAX: Final = 300
"""Failures are cached for at least one second and at most five minutes (RFC 9520 section 3.2)."""

_ENTRY_OCTETS: Final = 256
_KEY_OCTETS: Final = 2048
"""Estimated memory of a loaded public key and its cache of verified signatures."""
_decode: Final = msgspec.msgpack.Decoder(
    tuple[Security, float, float, list[bytes], list[tuple[int, bytes]], int]
).decode


class ZoneStatus(msgspec.Struct, frozen=True, gc=False):
    """The DNSSEC status of *zone*.

    SECURE: *keys* are its validated signing keys. INSECURE: the zone is provably unsigned. BOGUS:
    it should be signed, but signatures are missing or invalid; *error* gives the reason.

    *is_cut* is False if the parent zone proves that there is no zone cut at this name. *made_s* is
    when the status was determined.
    """

    zone: WireName
    security: Security
    expires_s: float
    made_s: float
    keys: tuple[ZoneKey, ...] = ()
    error: ExtendedError | None = None
    is_cut: bool = True

    @property
    def size_octets(self) -> int:
        """The estimated memory of this status in the cache."""
        keys = sum(_KEY_OCTETS + len(key.rdata) for key in self.keys)
        return _ENTRY_OCTETS + len(self.zone) + keys + (len(self.error.text) if self.error else 0)


class ZoneStatusCache:
    """The status of recently used zones, in front of *shared*, the table of all workers. The least
    recently used is evicted first."""

    def __init__(
        self,
        size_octets_max: int,
        shared: SharedTable | None = None,
        invalidations: Invalidations | None = None,
    ):
        self._shared = shared
        self._invalidations = invalidations or Invalidations()
        self._size_octets, self._size_octets_max = 0, size_octets_max
        self._held: OrderedDict[WireName, tuple[ZoneStatus, int]] = OrderedDict()
        """The status of each zone, with its stamp."""

    def find(self, zone: WireName, now_s: float) -> ZoneStatus | None:
        """Return the current status of *zone*, None when it is unknown."""
        own = self._find_own(zone, now_s)
        if own is not None or self._shared is None or not (packed := self._shared.get(zone)):
            return own
        status = _unpack(zone, packed)
        if now_s >= status.expires_s:
            return None
        self._store(status)
        return status

    def _find_own(self, zone: WireName, now_s: float) -> ZoneStatus | None:
        status, stamp = self._held.get(zone, (None, 0))
        if status is None or now_s >= status.expires_s:
            return None
        if not self._invalidations.is_valid(stamp, Table.ZONE_STATUS, zone):
            return None
        self._held.move_to_end(zone)
        return status

    def put(self, status: ZoneStatus) -> None:
        """Store the status of a zone."""
        if self._shared is not None:
            self._shared.put(status.zone, _pack(status))
        self._store(status)

    def _store(self, status: ZoneStatus) -> None:
        self._remove(status.zone)
        self._held[status.zone] = status, self._invalidations.stamp
        self._size_octets += status.size_octets
        while self._size_octets > self._size_octets_max:
            self._remove(next(iter(self._held)))

    def forget(self, zone: WireName) -> None:
        """Remove the status of *zone*."""
        if self._shared is not None:
            self._shared.put(zone, b"")
        self._remove(zone)

    def _remove(self, zone: WireName) -> None:
        if (held := self._held.pop(zone, None)) is not None:
            self._size_octets -= held[0].size_octets

    def sweep(self, now_s: float, entries_max: int) -> int:
        """Check the first *entries_max* entries, remove the expired ones and move the others to the
        end. Return the number removed."""
        before = len(self._held)
        for zone in list(islice(self._held, entries_max)):
            if self._find_own(zone, now_s) is None:
                self._remove(zone)
        return before - len(self._held)


def shared_expiry_s(packed: bytes) -> float:
    """Return the expiry time of a status in the shared table; 0 if it was forgotten."""
    return _decode(packed)[1] if packed else 0.0


def _pack(status: ZoneStatus) -> bytes:
    times_s = float(status.expires_s), float(status.made_s)
    keys = [key.rdata for key in status.keys]
    errors = [(status.error.code, status.error.text.encode())] if status.error else []
    return msgspec.msgpack.encode((status.security, *times_s, keys, errors, int(status.is_cut)))


def _unpack(zone: WireName, packed: bytes) -> ZoneStatus:
    security, expires_s, made_s, rdatas, errors, is_cut = _decode(packed)
    keys = tuple(map(ZoneKey, rdatas))
    error = next((ExtendedError(code, text.decode()) for code, text in errors), None)
    return ZoneStatus(zone, security, expires_s, made_s, keys, error, bool(is_cut))
