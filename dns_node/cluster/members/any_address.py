"""A hostname resolver that shuffles the addresses of each name.

One name may resolve to several nodes, including this one. With a fixed order, a node could always
connect to itself.
"""

import random
from collections.abc import Sequence
from typing import Any

from twisted.internet.interfaces import IAddress, IHostnameResolver, IResolutionReceiver
from zope.interface import implementer


@implementer(IHostnameResolver)
class ShufflingResolver:
    """Resolves names as *resolver* does, with their addresses in random order."""

    def __init__(self, resolver: Any, rng: random.Random):
        self._resolver, self._rng = resolver, rng

    def resolveHostName(  # noqa: N802
        self,
        resolutionReceiver: Any,  # noqa: N803
        hostName: str,  # noqa: N803
        portNumber: int = 0,  # noqa: N803
        addressTypes: Sequence[type[IAddress]] | None = None,  # noqa: N803
        transportSemantics: str = "TCP",  # noqa: N803
    ) -> Any:
        """Begin to look up *hostName*."""
        mixing = _ShufflingReceiver(resolutionReceiver, self._rng)
        return self._resolver.resolveHostName(
            mixing, hostName, portNumber, addressTypes, transportSemantics
        )


@implementer(IResolutionReceiver)
class _ShufflingReceiver:
    def __init__(self, receiver: Any, rng: random.Random):
        self._receiver, self._rng = receiver, rng
        self._found: list[IAddress] = []

    def resolutionBegan(self, resolutionInProgress: Any) -> None:  # noqa: N802, N803
        self._receiver.resolutionBegan(resolutionInProgress)

    def addressResolved(self, address: IAddress) -> None:  # noqa: N802
        self._found.append(address)

    def resolutionComplete(self) -> None:  # noqa: N802
        self._rng.shuffle(self._found)
        for address in self._found:
            self._receiver.addressResolved(address)
        self._receiver.resolutionComplete()
