"""Recognizes two running machines with the same key, and decides which one stays. No I/O.

Each node process has a random *instance* id in its hello. When a second instance of a connected
member dials, the member has either restarted or been cloned. It has been cloned if the first
instance answers an echo request, and the second one dials again after that.

Every member keeps the instance that has been connected to the cluster for longer. The other one is
refused and goes on *standby*: it closes all its links, and dials only to learn whether it is still
refused. So it can't take the original's place while the original or another member restarts.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Final

from dns_node.cluster.members.hello import Peer, PeerRefusal

REFUSAL_CODE: Final = "clone"
SEEN_S: Final = 10.0
"""Time for which a refusal counts as current. A clone dials every two seconds."""
TAKEOVER_S: Final = 15.0
"""Time for which a machine on standby must reach members without being refused before it takes
over. The original can restart within this time."""


@dataclass(frozen=True, slots=True)
class _Sighting:
    text: str
    at_s: float


class Clones:
    """The clones that this node refuses, and its own state if it is refused as a clone itself.
    *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float]) -> None:
        self._seconds = seconds
        self._others: dict[str, _Sighting] = {}
        self._own = _Sighting("", float("-inf"))
        self._standby_until_s = float("-inf")

    def refuse(self, clone: Peer, kept: Peer) -> PeerRefusal:
        """Record that *clone* has the key of the running peer *kept*, and return its refusal."""
        text = (
            f"two machines run as node {kept.node}, with the same key. The cluster keeps the one "
            f"at {_describe_address(kept)}, and refuses the one at {_describe_address(clone)}"
        )
        self._others[kept.node] = _Sighting(text, self._seconds())
        return PeerRefusal(REFUSAL_CODE, text)

    def forget(self, node: str) -> None:
        """Forget the clone of *node*, because the machine that was kept has disconnected."""
        self._others.pop(node, None)

    def refused_others(self) -> dict[str, str]:
        """Return a description of each clone that this node currently refuses, by node id."""
        return {node: each.text for node, each in self._others.items() if self._is_current(each)}

    def note_own_refusal(self, text: str) -> None:
        """Record that a member has refused this machine as a clone, with the description *text*."""
        self._own = _Sighting(text, self._seconds())

    def own_refusal(self) -> str:
        """Return why this machine is refused as a clone, or '' if it is not."""
        return self._own.text if self.is_on_standby or self._is_current(self._own) else ""

    @property
    def is_on_standby(self) -> bool:
        """Whether this machine keeps out of the cluster, because another one has its place."""
        return self._seconds() < self._standby_until_s

    def stand_by(self) -> None:
        """Begin the standby, or cancel the countdown to its end."""
        self._standby_until_s = float("inf")

    def note_contact(self) -> None:
        """Start the countdown to the end of the standby, because a member was reached. While no
        member is reachable, the lack of refusals says nothing about the original."""
        self._standby_until_s = min(self._standby_until_s, self._seconds() + TAKEOVER_S)

    def _is_current(self, sighting: _Sighting) -> bool:
        return self._seconds() - sighting.at_s < SEEN_S


def is_other_instance(peer: Peer, connected: Peer) -> bool:
    """Return whether the two peers are different processes with the same key."""
    return peer.fingerprint == connected.fingerprint and peer.instance != connected.instance


def _describe_address(peer: Peer) -> str:
    # A clone with an unchanged configuration announces the address of the original.
    source = peer.address.rpartition(":")[0]
    if peer.raft_loc.rpartition(":")[0] in ("", source):
        return peer.raft_loc or source
    return f"{source} (raft_loc {peer.raft_loc})"
