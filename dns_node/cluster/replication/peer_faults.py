"""Faults in the traffic between nodes: all are counted, and a few per minute are logged."""

from collections import Counter, defaultdict
from typing import Any

from twisted.logger import Logger

from dns_node.diagnostics.logs import LineLimit

TEXT_SIZE_MAX = 500
"""Maximum length of a logged description, which may include text supplied by the peer."""


class PeerFaults:
    """Counts faults by name in `counts`, and logs each name within the limits of `LineLimit`."""

    def __init__(self, reactor: Any) -> None:
        # As a class attribute, the logger would take the name of the class.
        self.log = Logger(namespace="dns_node.members.peer_links")
        self.counts: Counter[str] = Counter()
        self._reactor = reactor
        self._limits: defaultdict[str, LineLimit] = defaultdict(LineLimit)

    def report(self, name: str, who: str, what: str) -> None:
        """Count the fault *name*, and log that the peer *who* did *what*, subject to a rate limit.
        All ports of a host share one limit, because an unknown peer connects from a new port each
        time."""
        self.counts[name] += 1
        subject = who.rpartition(":")[0] or who
        text = f"{who} {what[:TEXT_SIZE_MAX]}"
        for line in self._limits[name].lines(subject, text, self._reactor.seconds()):
            self.log.warn("{line}", line=line)
