"""Recognizes an update that a client repeats without its signature.

Go's DNS library takes the TSIG record out of a message when it sends it, so Terraform's retry after
a timeout is unsigned. REFUSED would be the wrong reply, because the signed original is applied. The
retry itself never changes anything.
"""

from collections import OrderedDict
from concurrent.futures import Future
from hashlib import sha256
from typing import Final

from dns_node.system.world import World

RETRY_S: Final = 60
UPDATES_MAX: Final = 1000


class SignedOriginals:
    """The rcodes of the last `UPDATES_MAX` admitted updates with a signature, for `RETRY_S`. An
    update is identified by its sender's *address*, and by its *octets* without the signature."""

    def __init__(self, world: World):
        self._world = world
        self._rcodes: OrderedDict[tuple[str, bytes], tuple[int, Future[int]]] = OrderedDict()

    def add(self, address: str, octets: bytes, now_s: int) -> Future[int]:
        """Note an update. The caller must set its rcode as the result of the returned future."""
        rcode: Future[int] = self._world.new_future()
        self._rcodes[address, sha256(octets).digest()] = now_s, rcode
        if len(self._rcodes) > UPDATES_MAX:
            self._rcodes.popitem(last=False)
        return rcode

    def find(self, address: str, octets: bytes, now_s: int) -> Future[int] | None:
        """Return the rcode of the update that an unsigned one repeats, or None if there is none."""
        added_s, rcode = self._rcodes.get((address, sha256(octets).digest()), (now_s, None))
        return rcode if abs(now_s - added_s) <= RETRY_S else None
