"""Composes the reply to a client, and the message to cache, from the outcome of a resolution.

- The reply to a negative answer includes the SOA. Signatures and proofs are only sent with DO;
  without DO a client gets NSEC and NSEC3 only by asking for them (RFC 4035 section 3.2.1).
- RA is set. AA is set if the answer begins in our own zones (RFC 1035 section 4.1.1); such answers
  have no AD, as our zones are not validated. Otherwise AD is set when all of the answer and
  authority sections is secure and the client set AD or DO (RFC 6840 sections 5.7 and 5.8).
- Record data keeps its letter case. An owner name uses the case of the question, or of the
  preceding alias target.
- Bogus data becomes SERVFAIL, except for clients that do their own validation (CD).
- The whole reply is cached as one message. If it is too long for the client, it is sent without
  its additional section or, if that is not enough, with TC and no records.
"""

from typing import Final

import msgspec

from dns_node.dns.answer.decisions import Recurse, Reply
from dns_node.dns.answer.edns import compose_opt
from dns_node.dns.answer.exchange import IDENTITY_SIZE_OCTETS_MAX
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.sections import ADDITIONAL, ANSWER, AUTHORITY, ReplyWriter, Sections
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.resolver.cache.message_cache import MessageKey
from dns_node.resolver.question import Outcome, Security
from dns_node.wire.codes import (
    AA,
    AD,
    CD,
    NOERROR,
    NXDOMAIN,
    OPCODE_MASK,
    QR,
    RA,
    RD,
    SERVFAIL,
    TC,
)
from dns_node.wire.edns_codes import BLOCKING_CODES, OTHER_ERROR
from dns_node.wire.rrtypes import CNAME, NSEC, NSEC3

_PROOFS: Final = (NSEC, NSEC3)
_MESSAGE_SIZE_OCTETS_MAX: Final = 65535
_TTL_S_MAX: Final = 0x7FFF_FFFF
_VARIABLE_OCTETS: Final = 400
"""The room that a reply of 512 octets has for the question, the NSID and an error's text."""


class ClientReply(msgspec.Struct, frozen=True, gc=False):
    """The *reply* for the client, and the entry for the message cache.

    *message* may be stored under *key* for *ttl_s*, with the extended error code *error*
    (`Messages.put`). If *message* is empty, the reply must not be cached.
    """

    reply: Reply
    key: MessageKey
    message: bytes = b""
    ttl_s: int = 0
    error: int | None = None


def compose_reply(
    recurse: Recurse, outcome: Outcome, settings: AnswerSettings, scope: int = 0
) -> ClientReply:
    """Return the reply to the query *recurse*, whose question was resolved to *outcome*. *scope*
    selects the partition of the message cache."""
    query, client = recurse.query, recurse.client
    edns = query.edns
    is_do, is_cd = edns is not None and edns.is_do, bool(query.flags & CD)
    has_local = bool(recurse.local.entries[ANSWER])
    if outcome.security is Security.BOGUS and not is_cd:
        outcome = Outcome(SERVFAIL, ttl_s=outcome.ttl_s, errors=outcome.errors)
    flags = QR | RA | query.flags & OPCODE_MASK | outcome.rcode & 15
    if outcome.security is Security.SECURE and not has_local:
        flags |= AD
    if has_local and outcome.rcode in (NOERROR, NXDOMAIN):
        flags |= AA
    message, required_size_octets = _compose(query, _sections(recurse, outcome, is_do), is_do)
    error, error_text = _extended_error(outcome)
    if len(query.question) + len(settings.identity) + len(error_text.encode()) > _VARIABLE_OCTETS:
        error_text = ""
    opt = b""
    if edns is not None:
        idle_s = settings.config.limits.tcp_idle_s
        opt = compose_opt(
            edns,
            outcome.rcode,
            nsid=settings.identity[:IDENTITY_SIZE_OCTETS_MAX],
            subnet=recurse.subnet,
            cookie=recurse.cookie,
            idle_timeout_s=idle_s if client.transport.has_keepalive else 0,
            error=error,
            error_text=error_text,
        )
    sent_flags = flags | query.flags & (RD | CD)
    if not is_do and not query.flags & AD:
        sent_flags &= ~AD
    octets_max = client.reply_size_limit(edns) - len(opt)
    octets = _fit(message, required_size_octets, query, sent_flags, opt, octets_max)
    reply = Reply(octets, has_cookie=bool(recurse.cookie), has_good_cookie=recurse.has_good_cookie)
    key = MessageKey(query.qname, query.qtype, query.qclass, is_do, is_cd, scope)
    # The message cache keeps no text, so such a failure is repeated from the cache of failures.
    has_reason = bool(error_text) and outcome.rcode == SERVFAIL
    if has_local or has_reason or outcome.ttl_s <= 0 or not message or outcome.rcode > 15:
        return ClientReply(reply, key)
    kept = b"\0\0" + flags.to_bytes(2, "big") + message[4:]
    return ClientReply(reply, key, kept, outcome.ttl_s, error)


def _extended_error(outcome: Outcome) -> tuple[int | None, str]:
    """Return the code and the text of the extended error that the client gets. An upstream's reason
    is passed on and attributed to it (RFC 8914 section 3), without the upstream's address."""
    if not outcome.errors:
        return None, ""
    first = outcome.errors[0]
    if first.reason is not None:
        code = first.code if first.code in BLOCKING_CODES else first.reason.code
        return code, f"upstream: {first.reason.text}" if first.reason.text else ""
    # This code says nothing without its text (RFC 8914 section 4.1), which is not cached.
    return first.code, first.text if first.code == OTHER_ERROR and not outcome.ttl_s else ""


def _sections(recurse: Recurse, outcome: Outcome, is_do: bool) -> Sections:
    """Return the sections of the reply: aliases from our own zones first, then the outcome."""
    sections, qtype = Sections(), recurse.query.qtype
    for entry in recurse.local.entries[ANSWER]:
        sections.put(ANSWER, entry.owner, entry.rrset, ttl_s=entry.ttl_s)
    written = sections.entries[ANSWER]
    for owned in outcome.answer:
        rrset = owned.rrset
        if written and (before := written[-1].rrset).spelled_rdatas and before.rrtype == CNAME:
            rrset = msgspec.structs.replace(rrset, spelled_owner=before.spelled_rdatas[0])
        sections.put(ANSWER, owned.owner, rrset)
    # A negative answer must not be cached for longer than the SOA says (RFC 2308 section 5).
    ttl_s_max = outcome.ttl_s if outcome.ttl_s > 0 else _TTL_S_MAX
    for owned in outcome.authority:
        rrset = owned.rrset
        if is_do or rrset.rrtype not in _PROOFS or rrset.rrtype == qtype:
            sections.put(AUTHORITY, owned.owner, rrset, ttl_s=min(rrset.ttl_s, ttl_s_max))
    for owned in outcome.additional:
        sections.put(ADDITIONAL, owned.owner, owned.rrset, is_required=False)
    return sections


def _compose(query: Query, sections: Sections, is_do: bool) -> tuple[bytes, int]:
    """Return the complete message and the offset of its additional section; an empty message if it
    exceeds 65,535 octets."""
    message = ReplyWriter(query.question, query.qname, _MESSAGE_SIZE_OCTETS_MAX)
    required_size_octets = 0
    for number, entries in enumerate(sections.entries):
        if number == ADDITIONAL:
            required_size_octets = len(message.octets)
        for entry in entries:
            if not message.add(number, entry, is_do, query.qclass) and entry.is_required:
                return b"", 0
    return message.finish(0, 0, b""), required_size_octets


def _fit(
    message: bytes, required_size_octets: int, query: Query, flags: int, opt: bytes, octets_max: int
) -> bytes:
    """Return *message* as the reply to *query*, with the OPT record *opt* appended and at most
    *octets_max* octets before it. If the message is too long, its additional section is dropped. If
    that is not enough, the reply has TC set and no records."""
    head = (query.message_id << 16 | flags).to_bytes(4, "big")
    additionals = 1 if opt else 0
    if message and len(message) <= octets_max:
        if opt:
            additionals += message[10] << 8 | message[11]
            return b"".join(
                (head, message[4:10], additionals.to_bytes(2, "big"), message[12:], opt)
            )
        return head + message[4:]
    if message and required_size_octets <= octets_max:
        rest = message[12:required_size_octets]
        return b"".join((head, message[4:10], additionals.to_bytes(2, "big"), rest, opt))
    head = (query.message_id << 16 | flags | TC).to_bytes(4, "big")
    return b"".join((head, b"\0\1\0\0\0\0", additionals.to_bytes(2, "big"), query.question, opt))
