"""Limits the load on the servers of one zone (random subdomain attacks, also called water torture).

Questions for a zone are rejected only when its servers are unresponsive, slow, or constantly
failing. NXDOMAIN counts as a good answer, however often it occurs; clients that cause too many are
limited elsewhere (`pipeline.admission`).

The load state belongs to the zone, not to its servers, so it is kept when a new referral replaces
the delegation.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES
from dns_node.resolver.upstreams.name_servers import NameServer

SILENT_MAX: Final = 100
"""Maximum number of outstanding questions for a zone while all its servers are unresponsive."""
FEWER: Final = 4
"""Light clients may still query a zone with unresponsive servers. A client is light if it has at
most 1/FEWER of the average number of outstanding questions per client."""
FAILURES_PER_S: Final = 280.0
"""Maximum sustained rate of questions to a zone whose servers always fail."""
FAILURES_MAX: Final = 60.0
"""Burst size allowed on top of `FAILURES_PER_S`."""
FAILING_S: Final = 1.0
"""Time without any answer after which the servers of a zone count as failing."""


CLIENTS_FAILED_MAX: Final = 8
"""Number of clients whose questions must fail before a zone's backoff applies to all clients."""
FORWARDER_CLIENTS_MAX: Final = 1024
"""Maximum number of clients with failed questions that are tracked for a forwarder. It is high
because a forwarder serves all clients."""
PROBE_EVERY_S: Final = 1.0


class ZoneLoad:
    """The load on the servers of one zone.

    - *outstanding*: number of questions waiting for the servers. *by_client*: the same per client.
    - *busy_s*: the time since which *outstanding* has been nonzero.
    - *failures*: a count of unanswered questions that decays over time, last updated at *failed_s*.
    - *answered_s*: the time of the last answer.
    - *failed_clients*: for each kind of question, up to *clients_max* clients whose questions have
      failed since the last answer.
    - *probed_s*: the time of the last probe, kept separately for clients with and without failures.
    """

    __slots__ = (
        "answered_s", "busy_s", "by_client", "clients_max", "failed_clients", "failed_s",
        "failures", "outstanding", "probed_s",
    )  # fmt: skip

    def __init__(self, clients_max: int = CLIENTS_FAILED_MAX) -> None:
        self.clients_max = clients_max
        self.probed_s = {False: -PROBE_EVERY_S, True: -PROBE_EVERY_S}
        self.outstanding = 0
        self.by_client: dict[bytes, int] = {}
        self.failed_clients: dict[int, set[bytes]] = {}
        self.busy_s = 0.0
        self.failures = 0.0
        self.failed_s = self.answered_s = 0.0

    def begin(self, now_s: float, client: bytes = b"") -> None:
        """Count a question from *client* as outstanding at the zone's servers."""
        if not self.outstanding:
            self.busy_s = now_s
        self.outstanding += 1
        self.by_client[client] = self.by_client.get(client, 0) + 1

    def end(
        self, client: bytes = b"", kind: int = ADDRESS_QUERIES, *, is_answered: bool = True
    ) -> None:
        """Record that a question of *kind* from *client* has finished. Unless *is_answered*, the
        client is added to `failed_clients`."""
        if not is_answered:
            failed = self.failed_clients.setdefault(kind, set())
            if len(failed) < self.clients_max:
                failed.add(client)
        self.outstanding -= 1
        left = self.by_client[client] - 1
        if left:
            self.by_client[client] = left
        else:
            del self.by_client[client]

    def note_answer(self, now_s: float, kind: int = ADDRESS_QUERIES) -> None:
        """Record that a question of *kind* was answered, possibly with NXDOMAIN."""
        self.answered_s = now_s
        self.failed_clients.pop(kind, None)

    def forget_failures(self) -> None:
        """Clear the recorded failures. Called when they were not the fault of the servers, as in a
        network outage."""
        self.failures = 0.0
        self.failed_clients.clear()

    def may_try(self, client: bytes, kind: int = ADDRESS_QUERIES) -> bool:
        """Return whether *client* may ask a question of *kind* although earlier questions went
        unanswered.

        It may, unless its own question failed or those of `CLIENTS_FAILED_MAX` clients did. Some
        servers ignore certain names, and a client that asks for such names must not block the zone
        for everybody.
        """
        failed = self.failed_clients.get(kind, ())
        return client not in failed and len(failed) < CLIENTS_FAILED_MAX

    def may_probe(self, client: bytes, kind: int, now_s: float) -> bool:
        """Return whether a question from *client* may be sent to servers in backoff, to test if
        they have recovered. One probe per second is allowed for the clients with failures, and one
        for all others."""
        has_failed = client in self.failed_clients.get(kind, ())
        if now_s - self.probed_s[has_failed] < PROBE_EVERY_S:
            return False
        self.probed_s[has_failed] = now_s
        return True

    def note_failure(self, now_s: float) -> None:
        """Record that no server answered a question."""
        passed_s = now_s - self.failed_s
        self.failed_s = now_s
        self.failures = max(0.0, self.failures - passed_s * FAILURES_PER_S) + 1.0

    def is_overloaded(
        self,
        servers: Iterable[NameServer],
        now_s: float,
        outstanding_max: int,
        client: bytes = b"",
    ) -> bool:
        """Return whether a new question from *client* must be rejected to limit the load on
        *servers*.

        At most *outstanding_max* questions may wait, and no client may hold more slots than remain
        free. When all servers are unresponsive the limit is SILENT_MAX, except for clients with far
        fewer questions than the average, so that a flooding client can't lock out the others.
        Questions are also rate-limited while the servers keep failing.
        """
        if self.failures > FAILURES_MAX and now_s - self.answered_s > FAILING_S:
            passed_s = now_s - self.failed_s
            if self.failures - passed_s * FAILURES_PER_S > FAILURES_MAX:
                return True
        outstanding, own = self.outstanding, self.by_client.get(client, 0)
        if outstanding + own >= outstanding_max:
            return True
        if outstanding < SILENT_MAX or (own + 1) * FEWER * len(self.by_client) <= outstanding:
            return False
        return all(server.is_silent(self.busy_s, now_s) for server in servers)
