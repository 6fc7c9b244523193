"""Passes requests for a NOTIFY to the leader, which is the only node that sends them."""

from typing import Final

from dns_node.cluster.members.local_member import LocalMember
from dns_node.features.transfers.exchange import TransferServer
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

METHOD: Final = "notify"
TIMEOUT_S: Final = 5.0


class NotifyRequests:
    """Notifies the secondary servers of a zone that has not changed."""

    def __init__(self, member: LocalMember, server: TransferServer):
        self._calls, self._server = member.replica.access.calls, server
        self._calls.register(METHOD, self._serve)

    async def request(self, apex: WireName) -> None:
        """Have the leader queue a NOTIFY for the zone at *apex*. Raises NotServedError."""
        await self._calls.call(METHOD, name_text(apex).encode(), TIMEOUT_S)

    async def _serve(self, _node: str, arguments: bytes) -> bytes:
        self._server.notify(parse_name(arguments.decode()))
        return b""
