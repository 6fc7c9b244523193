"""Causes of widespread resolution failure, each with an explanation and a remedy for the
operator."""

from collections.abc import Collection
from datetime import UTC, datetime, timedelta
from enum import Enum
from typing import Final

from dns_node.resolver.question import Failed, Fault
from dns_node.wire.edns_codes import (
    DNSSEC_BOGUS,
    NSEC_MISSING,
    RRSIGS_MISSING,
    SIGNATURE_EXPIRED,
    SIGNATURE_NOT_YET_VALID,
)

_NO_ROUTE: Final = (Fault.NETWORK_UNREACHABLE, Fault.HOST_UNREACHABLE)


class Cause(Enum):
    """The reason why a set of servers gives no usable answers. If workers diagnose different
    causes, the one listed first is reported."""

    CLOCK_BEHIND = "clock behind"
    CLOCK_AHEAD = "clock ahead"
    TRUST_ANCHOR = "trust anchor"
    INTERCEPTED = "intercepted"
    STRIPPED = "stripped signatures"
    FORGED = "wrong signatures"
    UNSIGNED_ROUTE = "unsigned route"
    CERTIFICATE = "certificate"
    NO_TLS = "no TLS"
    NO_HTTPS = "no DNS over HTTPS"
    NO_ADDRESS = "no address"
    REFUSED = "refused"
    ERRORS = "errors"
    CLOSED = "closed port"
    NO_ROUTE = "no route"
    SILENT = "silent"


UNREACHABLE: Final = frozenset((Cause.CLOSED, Cause.NO_ROUTE, Cause.SILENT))
"""The causes that mean that no reply at all was received."""

_SET_CLOCK: Final = (
    "Set the clock and synchronize it (timedatectl, chronyc tracking). If the name of the time "
    "server is not resolved, add it to recursion.time_servers."
)

EXPLANATIONS: Final = {
    Cause.CLOCK_BEHIND: "signatures are not yet valid, so the clock of this node is behind",
    Cause.CLOCK_AHEAD: "signatures have expired, so the clock of this node is probably ahead",
    Cause.TRUST_ANCHOR: "the keys do not match the trust anchor, which is wrong or outdated",
    Cause.INTERCEPTED: "another server answers in their place, so the network intercepts port 53",
    Cause.STRIPPED: "DNSSEC signatures or keys are missing, so they are stripped on the way",
    Cause.FORGED: "DNSSEC signatures are wrong, so answers are changed on the way",
    Cause.UNSIGNED_ROUTE: "the answers fail DNSSEC validation, as those of a private domain do",
    Cause.CERTIFICATE: "the TLS certificate is not accepted",
    Cause.NO_TLS: "the TLS handshake fails",
    Cause.NO_HTTPS: "the URL does not serve DNS over HTTPS",
    Cause.NO_ADDRESS: "the host name can't be resolved",
    Cause.REFUSED: "the questions of this node are refused",
    Cause.ERRORS: "the replies are errors",
    Cause.CLOSED: "the port is closed",
    Cause.NO_ROUTE: "this node has no route to them",
    Cause.SILENT: "there is no reply",
}

_USE_FORWARDER: Final = (
    "Forward to a resolver that supports DNSSEC, over TLS if the network intercepts port 53 "
    "({key}, with upstream_tls), or do without DNSSEC: set recursion.validation to false."
)

REMEDIES: Final = {
    Cause.CLOCK_BEHIND: _SET_CLOCK,
    Cause.CLOCK_AHEAD: f"{_SET_CLOCK} If the clock is right, the servers have outdated data.",
    Cause.TRUST_ANCHOR: (
        "Put the current keys into the file recursion.trust_anchors, or remove that setting to use "
        "the built-in anchors of the root zone. If it is not set, upgrade dns-node."
    ),
    Cause.INTERCEPTED: (
        "Turn off the DNS redirection of the router or provider, or forward over TLS ({key}, with "
        "upstream_tls). If recursion.root_hints is set, check its addresses."
    ),
    Cause.STRIPPED: _USE_FORWARDER,
    Cause.FORGED: _USE_FORWARDER,
    Cause.UNSIGNED_ROUTE: "If it is private, give its route validation=off.",
    Cause.CERTIFICATE: (
        "Check the server's name in {key}, the clock of this node and its CA certificates."
    ),
    Cause.NO_TLS: (
        "Check the protocol and the port in {key}; usually TLS and QUIC have port 853, HTTPS 443."
    ),
    Cause.NO_HTTPS: "Check the path of the URL in {key}; it is usually /dns-query.",
    Cause.NO_ADDRESS: (
        "Check the name in {key}, or put the address of a resolver into recursion.bootstrap."
    ),
    Cause.REFUSED: "Allow this node's address on these servers, or choose others in {key}.",
    Cause.ERRORS: "Repair these servers or their network, or choose others in {key}.",
    Cause.CLOSED: "Start the servers or repair the firewall, or correct address and port in {key}.",
    Cause.NO_ROUTE: "Repair the network and the default route (ip route), or correct {key}.",
    Cause.SILENT: "Repair the network or the firewall, or correct {key}.",
}
"""Advice to the operator for each cause. {key} is replaced by the setting that lists the
servers."""

OF_EXTENDED_ERROR: Final = {
    SIGNATURE_NOT_YET_VALID: Cause.CLOCK_BEHIND,
    SIGNATURE_EXPIRED: Cause.CLOCK_AHEAD,
    RRSIGS_MISSING: Cause.STRIPPED,
    NSEC_MISSING: Cause.STRIPPED,
    DNSSEC_BOGUS: Cause.FORGED,
}
"""Maps an extended error code to its likely cause, for when unrelated domains all fail validation
with that code."""


def cause_of_bogus(code: int, *, is_route: bool) -> Cause | None:
    """Return the likely cause of validation failures with the extended error *code*, or None if the
    code is inconclusive. *is_route* means that the answers are for a forwarded or stub zone without
    its own trust anchor."""
    if is_route and code not in (SIGNATURE_EXPIRED, SIGNATURE_NOT_YET_VALID):
        return Cause.UNSIGNED_ROUTE
    return OF_EXTENDED_ERROR.get(code)


def cause_of_failures(failures: Collection[Failed]) -> tuple[Cause, str]:
    """Return the likely cause why several queries all went unanswered, and any useful details."""
    for each in failures:
        if each.fault is Fault.BAD_CERTIFICATE:
            return Cause.CERTIFICATE, each.reason
    for each in failures:
        if each.fault in (Fault.TLS_ERROR, Fault.CLIENT_CERTIFICATE_REQUIRED):
            return Cause.NO_TLS, each.reason
    for fault, cause in ((Fault.HTTP_ERROR, Cause.NO_HTTPS), (Fault.NO_ADDRESS, Cause.NO_ADDRESS)):
        for each in failures:
            if each.fault is fault:
                return cause, each.reason
    # Many networks have no route for one address family; then the other family decides.
    routed = [each for each in failures if each.fault not in _NO_ROUTE]
    if not routed:
        return Cause.NO_ROUTE, ""
    if all(each.fault is Fault.PORT_CLOSED for each in routed):
        return Cause.CLOSED, ""
    return Cause.SILENT, max((each.reason for each in routed), key=len)


def time_text(at_s: float) -> str:
    """Return the Unix time *at_s* as ``2027-01-15 08:00:00 UTC``."""
    moment = datetime(1970, 1, 1, tzinfo=UTC) + timedelta(seconds=int(at_s))
    return f"{moment:%Y-%m-%d %H:%M:%S} UTC"
