"""The parameters of one query to one server, and the choice of their initial values."""

from typing import Final

import msgspec

from dns_node.resolver.upstreams.capabilities import CASE, COOKIE, EDNS, Trial
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import TCP, UDP, Transport

RETRIAL_TIMEOUTS: Final = 3
"""One in so many queries to a server that has fallen silent goes without mixed case and cookie."""


class Attempt(msgspec.Struct, gc=False):
    """The parameters of a query to one server, which are adjusted between retries.

    - *kind*: the group in which timeouts are counted (`ignored_queries.query_kind`).
    - *without*: the optional features to omit, as a bitmask: mixed case, cookie and EDNS.
    - *has*: the optional features that the last query used.
    - *trial*: the running test of whether the server answers better with fewer features, if any.
    - *scope*: the forwarded suffix (b"" for an authoritative server); None disables that test.
    - *tests_errors*: an error also starts that test at a public server.
    - *is_recheck*: the query has already been repeated because of a suspicious reply.
    - *has_no_tcp*: that repetition failed over TCP.
    - *has_case_mismatch*: UDP replies arrived, but none echoed the letter case of the question.
    - *is_repeat*: as in `Ask`. *timeout_min_s*: the lower bound for the timeout of the next query.
    - *has_alternative*: the zone has a server that was not tried yet.
    - *needs_capital*: the query tests mixed case, so it must have a capital letter.
    - *rejections*: number of replies that have rejected a cookie or EDNS.
    """

    transport: Transport
    without: int
    is_rd: bool
    is_cd: bool
    kind: int
    has: int = 0
    rejections: int = 0
    sent_s: float = 0.0
    timeout_min_s: float = 0.0
    scope: WireName | None = None
    trial: Trial | None = None
    is_recheck: bool = False
    is_repeat: bool = False
    has_cookie: bool = False
    has_no_tcp: bool = False
    has_case_mismatch: bool = False
    has_alternative: bool = False
    tests_errors: bool = False
    needs_capital: bool = False

    @property
    def is_spoof_proof(self) -> bool:
        """Whether a handshake, or a cookie that only the server knows, proves who sent the
        reply."""
        return self.has_cookie or self.transport is not UDP


def first_attempt(
    name_server: NameServer,
    now_s: float,
    kind: int,
    *,
    is_rd: bool,
    is_cd: bool,
    transport: Transport,
    scope: WireName | None = None,
    timeouts: int = 0,
    is_retry: bool = False,
) -> Attempt:
    """Return the parameters of the first query to *name_server*, based on its known capabilities
    and the *transport* of its delegation.

    *scope* is the suffix for which the server is a forwarder, or b"" for an authoritative server.
    Unless it is None, the server may be tested with fewer query features (`capabilities.Trial`).
    *timeouts* counts the unanswered queries that suggest such a test. *is_retry*: a query for
    this question has timed out.
    """
    transport = name_server.server.transport_for(transport)
    if transport is UDP and name_server.over_tcp_until_s > now_s:
        transport = TCP
    capabilities = name_server.capabilities
    attempt = Attempt(transport, capabilities.without(now_s), is_rd, is_cd, kind)
    if scope is not None and transport is UDP:
        attempt.scope = scope
        if capabilities.begins_silent_trial(timeouts, now_s):
            # Timeouts have too many causes to give up DNSSEC at a public server.
            suspects = CASE | COOKIE | EDNS if name_server.is_private else CASE | COOKIE
        else:
            # A server that used to reply may be behind a new firewall now.
            is_due = (
                is_retry and name_server.timeouts and not name_server.timeouts % RETRIAL_TIMEOUTS
            )
            suspects = (CASE | COOKIE) & ~attempt.without if is_due and capabilities.is_heard else 0
        if suspects:
            attempt.trial = Trial(attempt.without, suspects, None)
            attempt.without = attempt.trial.variant
    return attempt
