"""Whether the storage of this node and of its peers is fit, as the members tell each other."""

from enum import StrEnum
from typing import Final

import msgspec

from dns_node.cluster.event import Event
from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError

KIND: Final = "storage"
"""The kind of the frame that carries a `StorageReport`."""
PROBATION_S: Final = 30.0
"""A node that was unfit is not offered the lead for this long, since its fault may come and go."""


class Cause(StrEnum):
    """Why a node's storage is unfit."""

    STALLED = "stalled"
    DAMAGED_STORE = "store"
    DAMAGED_LOG = "log"


_PHRASES: Final[dict[str, str]] = {
    Cause.STALLED: "its disk does not finish writes",
    Cause.DAMAGED_STORE: "its store is damaged",
    Cause.DAMAGED_LOG: "its log was damaged, and lacks entries",
}


class StorageReport(msgspec.Struct, frozen=True, array_like=True):
    """The state of a node's storage. *cause* is '' if it is fit, and otherwise a `Cause`, perhaps
    of a later release. A node that *is_stuck* applies no changes. *is_slow* means that a write is
    taking long, but is expected to end."""

    cause: str = ""
    is_stuck: bool = False
    is_slow: bool = False

    @property
    def phrase(self) -> str:
        """The cause in words, such as "its store is damaged"."""
        return _PHRASES.get(self.cause, "its storage is unfit")


FIT: Final = StorageReport()


def parse_report(octets: bytes) -> StorageReport:
    """Decode a peer's report; raises CodecError."""
    try:
        return msgspec.msgpack.decode(octets, type=StorageReport)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed storage report: {error}") from error


class StorageHealth:
    """The latest reports of this node and of the connected members."""

    def __init__(self) -> None:
        self.changed: Event[[]] = Event()
        """Emitted when a node has become fit or unfit, or its cause has changed."""
        self._reports: dict[str, StorageReport] = {}
        self._changed_s: dict[str, float] = {}

    def of(self, node: str | None) -> StorageReport:
        """Return the report of *node*; a node that has sent none counts as fit."""
        return self._reports.get(node or "", FIT)

    def note(self, node: str, report: StorageReport, now_s: float) -> None:
        """Record the latest *report* of *node*."""
        before = self._reports.pop(node, FIT)
        if report != FIT:
            self._reports[node] = report
        if report.cause != before.cause:
            self._changed_s[node] = now_s
            self.changed.emit()

    def clear(self) -> None:
        """Forget all reports."""
        self._reports.clear()

    def stuck_nodes(self) -> set[str]:
        """Return the nodes that apply no changes."""
        return {node for node, each in self._reports.items() if each.is_stuck}

    def unfit_nodes(self) -> dict[str, str]:
        """Return the nodes whose storage is unfit, each with the cause in words."""
        return {node: each.phrase for node, each in self._reports.items() if each.cause}

    def is_reliable(self, node: str, now_s: float) -> bool:
        """Return whether the storage of *node* is fit, and has been for a while."""
        recovered_s = self._changed_s.get(node, float("-inf"))
        return not self.of(node).cause and now_s - recovered_s >= PROBATION_S
