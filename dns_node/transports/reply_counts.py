"""Counts the replies that Python code produces, by rcode and flags. `native/core/src/counters.rs`
does the same for the native core."""

from typing import Final

from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.dns.answer.decisions import Reply
from dns_node.wire.codes import NOERROR, NXDOMAIN, REFUSED

_OTHER_RCODES: Final = INDEX["other_rcodes"]
_BY_RCODE: Final = [
    INDEX[name] for name in ("noerror", "formerr", "servfail", "nxdomain", "notimp", "refused")
] + [_OTHER_RCODES] * 10
_BY_RCODE[7] = INDEX["badcookie"]  # the low four bits of 23
_TRUNCATED: Final = INDEX["truncated"]
_NODATA: Final = INDEX["nodata"]
_EDNS: Final = INDEX["edns_queries"]
_SENT: Final = INDEX["sent_octets"]
_COOKIE_QUERIES: Final = INDEX["cookie_queries"]
_COOKIE_GOOD: Final = INDEX["cookie_good"]
_BLOCKED: Final = INDEX["recursion_blocked"]
_BLOCKED_OTHER: Final = INDEX["blocked_other"]
_BLOCKED_BY_RCODE: Final[dict[int | None, int]] = {
    NOERROR: INDEX["blocked_noerror"],
    REFUSED: INDEX["blocked_refused"],
}


def reply_counters(octets: bytes, answer: Reply) -> tuple[int, ...]:
    """Return the indexes of the counters for *answer*, the reply to the query *octets*. Only the
    header of the reply is read."""
    reply = answer.octets
    rcode = reply[3] & 15
    indexes = [_BY_RCODE[rcode]]
    if answer.has_cookie:
        indexes.append(_COOKIE_QUERIES)
        if answer.has_good_cookie:
            indexes.append(_COOKIE_GOOD)
    if reply[10:12] != b"\0\0" and octets[10:12] != b"\0\0":
        indexes.append(_EDNS)
    if reply[2] & 2:
        indexes.append(_TRUNCATED)
    elif not rcode and reply[6:8] == b"\0\0":
        indexes.append(_NODATA)
    return tuple(indexes)


def count_reply(counters: Counters, octets: bytes, answer: Reply) -> None:
    """Count *answer*, the reply to the query *octets*."""
    for index in reply_counters(octets, answer):
        counters.add(index)
    counters.add(_SENT, len(answer.octets))


def block_counters(rcode: int | None) -> tuple[int, ...]:
    """Return the indexes of the counters for a blocked query that got *rcode*, or no reply.
    NXDOMAIN has no counter of its own: it is the remainder, which also suits the statistics that
    older releases have recorded."""
    if rcode == NXDOMAIN:
        return (_BLOCKED,)
    return _BLOCKED, _BLOCKED_BY_RCODE.get(rcode, _BLOCKED_OTHER)
