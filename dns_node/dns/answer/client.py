"""The sender of a query."""

import msgspec

from dns_node.config.devices_section import (
    Sender,
)
from dns_node.dns.answer.edns import reply_size_octets_max
from dns_node.wire.edns import Edns
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import UDP, Transport


class Client(msgspec.Struct, frozen=True, gc=False):
    """The sender of a query: its source address, port and transport.  Behind a trusted proxy, the
    address and port are those that the proxy reports.

    - *signature_octets*: the size of the reply's TSIG record; 0 until the query's TSIG is verified.
    - *is_weak_tls*: the connection uses TLS, but does not meet the requirements for transfers.
    - *key_name*: the key of the verified signature, if any.
    - *view_name*: the view of that key or of the address, which controls private zones and
      recursion.  `respond` sets it on the client in the decision that it returns.
    - *may_update*: the key may update the queried zone, so it reads the same records that it writes
      (`Views.records_for`).
    - *may_transfer*: the client may transfer the queried zone; None until that has been checked.
    - *claimed_id*: the device id in the DoH path or the TLS server name. Anybody can send any id.
    - *is_own*: the node asks for itself, so the reply is not counted, logged or rotated.

    `respond` and `identify` also set these fields, which are '' if they don't apply:

    - *forwarded_address*, *mac*: the client that a router in `access.routers` has named.
      Otherwise, *mac* comes from the neighbour table.
    - *device_id*: *claimed_id*, if it is listed and counts at this address.
    - *device*: the client's name in the setting `devices`.
    """

    address: str
    port: int
    transport: Transport = UDP
    signature_octets: int = 0
    is_weak_tls: bool = False
    key_name: WireName | None = None
    view_name: str = ""
    may_update: bool = False
    claimed_id: str = ""
    forwarded_address: str = ""
    mac: str = ""
    device_id: str = ""
    device: str = ""
    is_own: bool = False
    may_transfer: bool | None = None

    @property
    def real_address(self) -> str:
        """The address that a listed router has named, or else the source address."""
        return self.forwarded_address or self.address

    @property
    def sender(self) -> Sender:
        """Everything that may identify the client's device."""
        return Sender(self.real_address, self.mac, self.device_id)

    def reply_size_limit(self, edns: Edns | None) -> int:
        """Return the maximum size of the reply to a query with *edns*, leaving room for its
        TSIG."""
        return reply_size_octets_max(edns, self.transport) - self.signature_octets
