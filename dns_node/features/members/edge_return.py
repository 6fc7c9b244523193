"""Lets an edge that was removed from the cluster rejoin with its join token."""

from collections.abc import Callable

from twisted.internet.defer import Deferred
from twisted.logger import Logger

from dns_node.cluster.members.local_member import LocalMember
from dns_node.features.members.removal import Removal
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi

log = Logger(namespace="dns_node.cluster")


class EdgeRejoin:
    """Handles this node's removal from the cluster. An edge rejoins. Any other node, or an edge
    without a valid token, raises an alarm and informs the user through *say*."""

    def __init__(
        self, api: NodeApi, member: LocalMember, removal: Removal, say: Callable[..., None]
    ):
        self._member, self._removal, self._say = member, removal, say
        self._join = api.launch.join if api.launch.node.role == "edge" else None
        self._is_stopping = False
        member.members.removed.add_listener(self.begin)

    @on(NodeEvent.STOPPING)
    def disable_rejoin(self) -> None:
        """Disable rejoining when the node shuts down. A stopping node may remove itself from the
        cluster on purpose."""
        self._is_stopping = True

    def begin(self, text: str) -> None:
        """Try to rejoin; *text* is the cluster's notice that this node is no longer a member."""
        if self._join is None or not self._join.token:
            self._give_up(text)
            return
        if self._is_stopping:
            return
        log.info("this edge is no longer a member of the cluster, and joins again")
        back = Deferred.fromCoroutine(self._member.join_again(self._join.member, self._join.token))
        back.addErrback(lambda failure: self._give_up(f"{text}. {failure.getErrorMessage()}"))

    def _give_up(self, text: str) -> None:
        log.error("{text}", text=text)
        what = f"REMOVED: {text}. Stop this node: it keeps its data, but refuses all queries."
        self._removal.begin(what)
        self._say(what, is_always=True)
