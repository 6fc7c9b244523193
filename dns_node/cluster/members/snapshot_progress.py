"""Reports how much of a snapshot this node has received."""

from typing import Any

from twisted.logger import Logger

REPORT_EVERY_S = 5.0

log = Logger(namespace="dns_node.members.snapshot")


def describe_size(size_octets: int) -> str:
    """Return *size_octets* in MiB, for messages."""
    return f"{size_octets / 2**20:.1f} MiB"


class SnapshotProgress:
    """The progress of one transfer from *node*, which is logged periodically until `stop`.

    *done_octets* of the snapshot's *size_octets* are on this node's disk, including the part that
    earlier attempts have fetched. *wire_octets* counts what has arrived in this attempt, before
    decompression.
    """

    def __init__(self, clock: Any, node: str) -> None:
        self.node = node
        self.size_octets: int | None = None
        """None until the sender has copied its store."""
        self.done_octets = 0
        self.wire_octets = 0
        self._clock = clock
        self._timer = clock.callLater(REPORT_EVERY_S, self._report)

    def describe(self) -> str:
        """Return the state of the transfer as a phrase."""
        if self.size_octets is None:
            return f"waiting for a snapshot of node {self.node}"
        size = describe_size(self.size_octets)
        if self.done_octets >= self.size_octets:
            return f"installing a snapshot of node {self.node} ({size})"
        percent = 100 * self.done_octets // self.size_octets
        return (
            f"receiving a snapshot of node {self.node}, {percent}% of {size} "
            f"({describe_size(self.wire_octets)} transferred)"
        )

    def stop(self) -> None:
        """Stop logging, because the transfer has ended."""
        self._timer.cancel()

    def _report(self) -> None:
        self._timer = self._clock.callLater(REPORT_EVERY_S, self._report)
        log.info("{progress}", progress=self.describe())
