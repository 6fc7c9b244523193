"""Composes the exchange process's replies without records, and logs its refusals."""

import logging
import struct
from typing import Final

from dns_node.diagnostics.logs import LineLimit
from dns_node.dns.answer import query
from dns_node.features.transfers.processes.messages import ExchangeOutcome, RelayedRequest
from dns_node.system.world import Clock
from dns_node.wire.codes import NOTAUTH, NOTIFY, QR, QUERY, UPDATE
from dns_node.wire.edns import Edns, compose_opt
from dns_node.wire.edns_codes import EDE
from dns_node.wire.key_names import key_text
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AXFR, IXFR, TKEY
from dns_node.wire.transport import UDP

REASON_OCTETS_MAX: Final = 200
NO_ZONE: Final = ExchangeOutcome(NOTAUTH, "there is no such zone here")
PRIVATE: Final = "only the clients of other views may ask this zone"

_HEADER: Final = struct.Struct(">6H")
_KINDS: Final = {UPDATE: "update", NOTIFY: "notice", QUERY: "question"}
_log = logging.getLogger("dns_node.exchange")


def compose_reply(asked: query.Query, outcome: ExchangeOutcome, flags: int = 0) -> bytes:
    """Return the reply to *asked* that reports *outcome*."""
    opt = b""
    if asked.edns is not None:
        options = {}
        if outcome.reason:
            text = outcome.reason.encode()[:REASON_OCTETS_MAX]
            options[EDE] = outcome.info.to_bytes(2, "big") + text
        opt = compose_opt(Edns(UDP.size_octets_max, 0, asked.edns.is_do, options), outcome.rcode)
    flags |= QR | asked.opcode << 11 | outcome.rcode
    return _HEADER.pack(asked.message_id, flags, 1, 0, 0, 1 if opt else 0) + asked.question + opt


class RefusalLog:
    """Logs refused requests at a limited rate, because few clients display the reason."""

    def __init__(self, clock: Clock):
        self._limit, self._clock = LineLimit(), clock

    def add(
        self, request: RelayedRequest, key_name: WireName | None, reason: str, view_name: str = ""
    ) -> None:
        """Log that *request* was refused for *reason*."""
        asked = query.parse(request.octets)
        is_transfer = asked.opcode == QUERY and asked.qtype in (AXFR, IXFR)
        what = "transfer" if is_transfer else _KINDS[asked.opcode]
        if asked.opcode == QUERY and asked.qtype == TKEY:
            what = "key negotiation"
        who = request.address
        if key_name is not None:
            key = key_text(key_name)
            who += "" if key in reason else f" with the key {key}"
        who += f" in the view {view_name}" if view_name else ""
        text = f"{what} for {name_text(asked.qname)} from {who} refused: {reason}"
        for line in self._limit.lines((request.address, reason), text, self._clock.monotonic()):
            _log.info(line)
