"""Counts what crosses each connection, to find entries and commands that cross it twice."""

from collections import Counter

import msgspec

from dns_node.cluster.operations.command import parse_command
from dns_node.cluster.replication.proposer import Forward
from dns_node.cluster.replication.raft_messages import (
    AppendEntries,
    decompress_body,
    parse_envelope,
    parse_message,
)
from tests.simulation.cluster import Cluster


class Traffic:
    """The log entries and forwarded commands that the connections of *cluster* accept from now on.
    No connection may be replaced meanwhile."""

    def __init__(self, cluster: Cluster):
        self.counts: Counter[tuple[str, str, int | bytes]] = Counter()
        """By source, target, and the index of the entry or the id of the command."""
        cluster.on_sent = self._count

    def repeated(self) -> list[tuple[str, str, int | bytes]]:
        """Return what was sent more than once."""
        return [key for key, count in self.counts.items() if count > 1]

    def _count(self, source: str, target: str, octets: bytes):
        envelope = parse_envelope(octets)
        body = decompress_body(envelope.body) if envelope.is_compressed else envelope.body
        if envelope.kind == "forward":
            command = parse_command(msgspec.msgpack.decode(body, type=Forward).command)
            self.counts[source, target, command.operation_id] += 1
        elif envelope.kind == "raft" and isinstance(append := parse_message(body), AppendEntries):
            self.counts.update((source, target, index) for _, index, _ in append.entries)
