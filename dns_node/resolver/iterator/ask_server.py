"""Sends one question to one server, with retries, until it responds or all fallbacks are exhausted.

The query is retried over TCP when the reply is truncated (RFC 7766) or spoofing is suspected (RFC
5452 section 9.2), without a cookie or EDNS when the server rejects them (RFC 6891 section 7), with
a new cookie when the server asks for one (RFC 7873 section 5.3), and with fewer optional features
when a server may not have understood the query (`capabilities`).
"""

from typing import Final

from dns_node.diagnostics import messages
from dns_node.diagnostics.errors import WireError
from dns_node.resolver.iterator.handover import Exchange
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.trials import evaluate
from dns_node.resolver.question import Failed, Fault, Question, Replied, UrlServer
from dns_node.resolver.trace import joined, trace_line
from dns_node.resolver.upstreams import capabilities
from dns_node.resolver.upstreams.attempt import Attempt, first_attempt
from dns_node.resolver.upstreams.capabilities import CASE, EDNS, describe_omitted
from dns_node.resolver.upstreams.message import compose_query, parse_response
from dns_node.resolver.upstreams.name_servers import (
    FIRST_TIMEOUT_S,
    OVER_TCP_S,
    STREAM_TIMEOUT_S,
    TIMEOUT_MIN_S,
    NameServer,
)
from dns_node.resolver.upstreams.response_kinds import ErrorResponse, UnusableResponse
from dns_node.resolver.upstreams.stated_reasons import (
    describe_error,
    describe_reason,
    stated_reason,
)
from dns_node.wire.codes import BADCOOKIE, BADVERS, FORMERR, NOTIMP, TC
from dns_node.wire.edns import UDP_SIZE_OCTETS
from dns_node.wire.edns_codes import COOKIE, NETWORK_ERROR
from dns_node.wire.messages import Message
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import TCP, UDP, Transport

ATTEMPTS_MAX: Final = 8 + capabilities.TRIAL_QUERIES_MAX
"""Maximum number of query variants sent to one server for one question."""

MISMATCH_TIMEOUT_S: Final = 1.0
"""Timeout over TCP after mismatched replies. It leaves time to return to UDP."""

RESENT_S: Final = 1.0
"""Maximum delay before an unanswered query is retransmitted
(`upstreams.outgoing_queries.RESEND_S`)."""

SMALL_PAYLOAD_OCTETS: Final = 512

DATAGRAM_OCTETS_MAX: Final = 4096
"""Largest reply accepted over UDP, about three times the advertised size. After a larger reply the
query is retried over TCP, where the sender can't be spoofed."""


def ask(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    tries: int,
    kind: int,
    *,
    is_rd: bool = False,
    is_cd: bool = False,
    transport: Transport = UDP,
    is_alone: bool = False,
    scope: WireName | None = None,
) -> Subtask[Message | UnusableResponse | None]:
    """Ask *name_server* about *question*. Return the response, `UnusableResponse` if it is
    malformed, or None if there is none.

    *tries* is how often the server was already asked this question. The timeout grows with *tries*,
    and is longer when there is no other server to ask (*is_alone*). For *scope*, see
    `Attempt`. Raises BudgetExceeded.
    """
    time_s = state.query_time_s(name_server, question)
    attempt = first_attempt(
        name_server,
        time_s,
        kind,
        is_rd=is_rd,
        is_cd=is_cd,
        transport=transport,
        scope=scope,
        timeouts=name_server.timeouts,
    )
    send_query(state, name_server, question, attempt, tries, is_alone=is_alone)
    result = process_event(state, name_server, question, attempt, (yield))
    return (yield from retry(state, name_server, question, attempt, result, tries, is_alone))


def retry(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    result: Message | UnusableResponse | bool,
    tries: int,
    is_alone: bool,
) -> Subtask[Message | UnusableResponse | None]:
    """Send further queries for as long as the *result* of `process_event` calls for them, and then
    return like `ask`."""
    attempt.is_repeat = False
    attempt.timeout_min_s = 0.0
    for _ in range(ATTEMPTS_MAX - 1):
        if result is not True:
            break
        send_query(state, name_server, question, attempt, tries, is_alone=is_alone)
        result = process_event(state, name_server, question, attempt, (yield))
    state.is_spoof_proof = attempt.is_spoof_proof
    return None if isinstance(result, bool) else result


def send_query(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    tries: int,
    *,
    is_alone: bool = False,
) -> Exchange:
    """Send *question* to *name_server* with the parameters of *attempt*."""
    settings = state.resolver.settings
    qname, now_s = question.qname, state.now_s
    bits = state.resolver.rng(16 + len(qname))
    timeout_s = max(_timeout_s(name_server, attempt, tries, is_alone), attempt.timeout_min_s)
    case_bits = attempt.has = 0
    if attempt.transport is UDP and settings.mixes_case and not attempt.without & CASE:
        case_bits, attempt.has = bits >> 16, CASE
        scope = attempt.scope
        is_untested = scope is not None and not name_server.capabilities.is_settled(scope, now_s)
        if is_untested or attempt.needs_capital:
            # Force an upper-case letter, so that the reply shows how the server handles it.
            case_bits |= _first_letter_bit(qname)
    payload, cookie = None, b""
    if not attempt.without & EDNS:
        # Some paths drop large datagrams. A truncated reply gets through, and leads to TCP.
        may_be_too_large = tries >= 2 and attempt.scope == b""
        payload = SMALL_PAYLOAD_OCTETS if may_be_too_large else UDP_SIZE_OCTETS
        attempt.has |= EDNS
        is_clear_text = attempt.transport is UDP or attempt.transport is TCP
        may_have_cookie = is_clear_text and not attempt.without & capabilities.COOKIE
        if settings.has_cookies and may_have_cookie:
            if not name_server.client_cookie:
                name_server.client_cookie = state.resolver.rng(64).to_bytes(8, "big")
            cookie = name_server.client_cookie + name_server.server_cookie
            attempt.has |= capabilities.COOKIE
    query = compose_query(
        question,
        bits & 0xFFFF,
        is_rd=attempt.is_rd,
        is_do=payload is not None,
        is_cd=attempt.is_cd,
        payload=payload,
        cookie=cookie,
        case_bits=case_bits,
        is_padded=attempt.transport.is_padded,
    )
    attempt.sent_s, attempt.has_cookie = now_s, False
    if exchange := state.replay(name_server, question, attempt):
        attempt.sent_s = exchange.sent_s
        return exchange
    if state.steps is not None:
        variant = f" {describe_omitted(attempt.without)}" if attempt.without else ""
        asked = trace_line(" for {name:found} {type:word}{variant:public}", question, variant)
        state.step(joined(_server_line("ask ", name_server, attempt), asked))
    return state.send(name_server, question, attempt, query, timeout_s)


def _timeout_s(name_server: NameServer, attempt: Attempt, tries: int, is_alone: bool) -> float:
    if attempt.has_case_mismatch and attempt.transport is TCP:
        return MISMATCH_TIMEOUT_S + 2 * name_server.line.delay_s
    if attempt.has_alternative and attempt.transport is TCP and not attempt.is_rd:
        return 2 * name_server.timeout_s(0)  # It has just replied, and TCP takes two round trips.
    trial = attempt.trial
    if trial is None or trial.first is not None or _replaces_retry(name_server, attempt):
        timeout_s = name_server.timeout_s(tries, is_alone=is_alone)
    elif not trial.has_improved:
        timeout_s = FIRST_TIMEOUT_S + name_server.line.delay_s  # The server is probably just down.
    else:
        # The server has just replied, so the timeouts of concurrent questions don't count.
        timeout_s = max(TIMEOUT_MIN_S, 3 * name_server.rtt_s)
        if trial.variant == trial.baseline and (tries or name_server.is_private):
            timeout_s += RESENT_S
    return timeout_s if attempt.transport is UDP else timeout_s + STREAM_TIMEOUT_S


def _replaces_retry(name_server: NameServer, attempt: Attempt) -> bool:
    """Return whether *attempt* is the first simpler query to a silent public server. Most of them
    are just down, so it counts as one of the usual retries."""
    trial = attempt.trial
    return not (name_server.is_private or trial is None or trial.first or trial.has_improved)


def _first_letter_bit(qname: WireName) -> int:
    """Return the letter case mask with which `compose_query` capitalizes the first letter of
    *qname*."""
    at = next((at for at, octet in enumerate(qname) if 0x61 <= octet <= 0x7A), 0)
    return 1 << len(qname) - 1 - at


def process_event(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    event: Replied | Failed,
) -> Message | UnusableResponse | bool:
    """Process the reply to, or failure of, a query to *name_server*.

    Return the response, `UnusableResponse` if it is malformed, False if there is none, or True if
    *attempt* was changed and the query must be sent again. Raises BudgetExceeded.
    """
    result: Message | UnusableResponse | bool
    name_server.read_shared()
    if isinstance(event, Failed):
        result = _handle_failure(state, name_server, attempt, event)
    else:
        result = _handle_reply(state, name_server, question, attempt, event)
    result = result is True or evaluate(state, name_server, question, attempt, result or None)
    name_server.write_shared()
    return result


def _handle_reply(
    state: ResolutionState,
    name_server: NameServer,
    question: Question,
    attempt: Attempt,
    event: Replied,
) -> Message | UnusableResponse | bool:
    is_udp = attempt.transport is UDP
    if not event.is_counted:
        name_server.note_reply(event.rtt_s if is_udp else event.rtt_s / 2, attempt.kind)
        name_server.replied_s = state.now_s
        state.budget.charge_octets(len(event.octets))
    if is_udp and event.near_misses:
        # Near misses suggest spoofing, and a forged reply may have matched: don't trust it.
        state.step("mismatched replies suggest spoofing: retrying over TCP")
        return _switch_to_tcp(name_server, attempt, state.now_s)
    if is_udp and len(event.octets) > DATAGRAM_OCTETS_MAX:
        state.step("the datagram is larger than requested: retrying over TCP")
        attempt.transport = TCP
        return True
    try:
        response = parse_response(event.octets)
    except WireError as error:
        if is_udp and event.octets[2] & 0x02:
            # Truncated in the middle of a record, with TC set.
            attempt.transport = TCP
            return True
        return UnusableResponse(f"malformed response: {error}", serves_zone=True)
    if response.question is not None and response.question != question:
        return False
    if attempt.has & capabilities.COOKIE and _needs_cookie_retry(
        state, name_server, attempt, response, is_accepted=event.is_counted
    ):
        return True
    if attempt.has & EDNS and _needs_edns_fallback(state, name_server, attempt, response):
        return True
    if response.flags & TC:
        if not is_udp:
            return False
        state.step("truncated: retrying over TCP")
        attempt.transport = TCP
        return True
    if state.steps is not None and (reason := stated_reason(response)):
        state.step("{host:found} sends {why}", name_server.server.address, describe_reason(reason))
    return response


def was_sent(event: Failed) -> bool:
    """Return whether the failed query was actually sent. If not, the server is not at fault."""
    return event.fault is not Fault.NOT_SENT


def _handle_failure(
    state: ResolutionState, name_server: NameServer, attempt: Attempt, event: Failed
) -> bool:
    now_s = state.now_s
    if state.steps is not None:
        state.step(joined(_server_line("", name_server, attempt), _failure_line(event)))
    state.timeouts += event.is_timeout
    if _replaces_retry(name_server, attempt):
        attempt.trial = None
        attempt.without = name_server.capabilities.without(now_s)
    if not was_sent(event) or attempt.trial is not None:
        return False
    if attempt.has & name_server.capabilities.without(now_s):
        # Meanwhile, another question has found out how to ask this server.
        attempt.without |= name_server.capabilities.without(now_s)
        return True
    if attempt.transport is UDP and event.near_misses:
        # Either replies are being spoofed, or the server changes the case of the question.
        if attempt.has_case_mismatch and attempt.has & CASE and event.is_timeout:
            state.step("the server has changed the question twice: retrying in lower case")
            attempt.without |= CASE
            return True
        name_server.note_failure(now_s, attempt.sent_s, attempt.kind)
        attempt.has_case_mismatch = event.is_timeout
        return _switch_to_tcp(name_server, attempt, now_s)
    if attempt.transport is TCP and attempt.has_case_mismatch and not attempt.has_no_tcp:
        # One forged packet must not turn off mixed case, so see whether the mismatch repeats.
        name_server.over_tcp_until_s = 0.0
        attempt.transport, attempt.has_no_tcp = UDP, True
        return True
    if attempt.transport is TCP and name_server.over_tcp_until_s > now_s:
        # The server does not answer over TCP: use UDP again.
        name_server.over_tcp_until_s = 0.0
    elif attempt.transport is TCP and attempt.is_recheck and not attempt.has_no_tcp:
        # TCP is unavailable, so settle for confirmation by a second UDP reply.
        attempt.transport, attempt.has_no_tcp = UDP, True
        return True
    name_server.note_failure(now_s, attempt.sent_s, attempt.kind)
    if event.fault is Fault.NETWORK_UNREACHABLE:
        name_server.family.note_unreachable(now_s)
    return False


def _switch_to_tcp(name_server: NameServer, attempt: Attempt, now_s: float) -> bool:
    name_server.over_tcp_until_s = now_s + OVER_TCP_S
    attempt.transport = TCP
    return True


def _needs_edns_fallback(
    state: ResolutionState, name_server: NameServer, attempt: Attempt, response: Message
) -> bool:
    """Return whether the reply rejects the cookie or EDNS, so that another query is needed."""
    if response.rcode not in (FORMERR, NOTIMP, BADVERS):
        name_server.capabilities.has_edns |= response.edns is not None
        return False
    if attempt.has_cookie or attempt.trial is not None:
        return False
    is_settled = name_server.capabilities.is_settled(attempt.scope or b"", state.now_s)
    if response.rcode == NOTIMP and response.edns is not None and is_settled:
        return False  # The server rejects the type of the question.
    attempt.rejections += 1
    if attempt.rejections % 2:
        # Such a reply needs no question, so it is the easiest one to forge.
        state.step("the server rejects the query: repeating it to rule out a forgery")
        return True
    is_cookie = attempt.has & capabilities.COOKIE
    attempt.without |= capabilities.COOKIE if is_cookie else capabilities.COOKIE | EDNS
    state.step("retrying without a cookie" if is_cookie else "retrying without EDNS")
    return True


def _needs_cookie_retry(
    state: ResolutionState,
    name_server: NameServer,
    attempt: Attempt,
    response: Message,
    *,
    is_accepted: bool,
) -> bool:
    """Return whether the cookie of the reply, or its rcode BADCOOKIE, requires another query.

    *is_accepted*: the native core has accepted the reply, perhaps before the server's first cookie.
    """
    rcode, edns = response.rcode, response.edns
    cookie = edns.options.get(COOKIE, b"") if edns is not None else b""
    is_udp = attempt.transport is UDP
    if 16 <= len(cookie) <= 40:
        if cookie[:8] != name_server.client_cookie:
            # Not from the server that was asked (RFC 7873 section 5.3).
            if is_udp:
                state.step("wrong cookie: retrying over TCP")
                attempt.transport = TCP
            return is_udp
        name_server.server_cookie = cookie[8:]
        attempt.has_cookie = True
    elif name_server.server_cookie and not is_accepted:
        if is_udp and not attempt.is_recheck:
            state.step("the cookie is missing: retrying over TCP")
            attempt.transport, attempt.is_recheck = TCP, True
            return True
        name_server.server_cookie = b""
    if rcode == BADCOOKIE:
        if attempt.is_recheck:
            attempt.transport = TCP
        attempt.is_recheck = True
        return is_udp
    return False


def explain_unusable(
    state: ResolutionState, name_server: NameServer, classified: ErrorResponse | UnusableResponse
) -> None:
    """Record in the trace why the response of a server is unusable. An error rcode also adds an
    extended error."""
    address = name_server.server.address
    if isinstance(classified, ErrorResponse):
        rcode = describe_error(classified.rcode, None)
        state.explain(NETWORK_ERROR, f"{address} answers with {rcode}", classified.reason)
        state.step("{host:found} answers with {rcode:word}", address, rcode)
    else:
        state.step("{host:found} gave no usable response: {why}", address, classified.reason)


def _failure_line(event: Failed) -> messages.Message:
    if not event.is_timeout:
        return trace_line(": {why}", event.description or "can't be asked")
    if event.near_misses:
        return trace_line(": the replies do not repeat the ID and the question exactly")
    return trace_line(": no reply in time")


def _server_line(verb: str, name_server: NameServer, attempt: Attempt) -> messages.Message:
    server, transport = name_server.server, attempt.transport.name
    if isinstance(server, UrlServer):
        return trace_line(verb + "{url} ({transport:word})", server.url, transport)
    template = verb + "{host:found}#{port:number} ({transport:word})"
    return trace_line(template, server.address, server.port, transport)
