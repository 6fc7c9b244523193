"""Unpredictable numbers for ports and message IDs (RFC 5452), drawn a page at a time."""

from random import Random
from typing import Final

_PAGE_OCTETS: Final = 4096

PORT_MIN: Final = 1024
_PORTS: Final = 65536 - PORT_MIN


class RandomBits:
    """A callable that returns unpredictable integers like `secrets.randbits`, at a tenth of the
    cost. No random octet is used twice."""

    __slots__ = ("_at", "_page", "_rng")

    def __init__(self, rng: Random) -> None:
        self._rng = rng
        self._page = b""
        self._at = 0

    def __call__(self, bits: int) -> int:
        """Return an integer of *bits* bits, at most 4096."""
        size = bits + 7 >> 3
        at = self._at
        if at + size > len(self._page):
            self._page, at = self._rng.randbytes(_PAGE_OCTETS), 0
        self._at = at + size
        return int.from_bytes(self._page[at : at + size], "little") >> (-bits & 7)

    def port(self) -> int:
        """Return a port from 1024 to 65535, each with the same probability."""
        while (port := self(16)) >= _PORTS:
            pass  # Rejection sampling avoids modulo bias.
        return PORT_MIN + port
