"""Gives every node what only the leader has found out about the next step for a zone's keys."""

from typing import Final

import msgspec

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.diagnostics.errors import WireError
from dns_node.wire.rrset import WireName


class Findings(msgspec.Struct, frozen=True):
    """The *secondaries* that a step waits for, and the data of the DS records that all servers of
    the parent zone (*common_ds*), and that any of them (*parent_ds*), had when last asked.
    *has_wrong_ds* means that none of these records fits a key of the zone."""

    secondaries: tuple[str, ...] = ()
    common_ds: frozenset[bytes] = frozenset()
    parent_ds: frozenset[bytes] = frozenset()
    has_wrong_ds: bool = False


NO_FINDINGS: Final = Findings()


class StepFindings:
    """Holds the findings `by_zone` while this node leads, and otherwise asks the leader."""

    def __init__(self, member: LocalMember):
        self._replica = member.replica
        self._exchange = member.serve_questions("dnssec", self._answer)
        self.by_zone: dict[WireName, Findings] = {}

    async def find(self, apex: WireName) -> Findings:
        """Return the leader's findings for the zone at *apex*; none if it can't be asked."""
        leader = self._replica.status().leader
        if leader is None or leader == self._replica.node:
            return self.by_zone.get(apex, NO_FINDINGS)
        try:
            return msgspec.msgpack.decode(await self._exchange.ask(leader, apex), type=Findings)
        except ChannelClosedError, WireError, msgspec.DecodeError:
            return NO_FINDINGS

    def _answer(self, _node: str, apex: bytes) -> bytes:
        return msgspec.msgpack.encode(self.by_zone.get(apex, NO_FINDINGS))
