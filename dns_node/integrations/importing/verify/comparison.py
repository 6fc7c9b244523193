"""Compares how two servers answer for every name and type of the imported zones."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

import dns.rcode
import msgspec

from dns_node.config.address import Address
from dns_node.integrations.importing.verify.answers import IN_FLIGHT_MAX, ask_all
from dns_node.wire.codes import NOERROR
from dns_node.wire.messages import Message, Question
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import DNSKEY, NS, NSEC, NSEC3

_SHOWN_MAX: Final = 200
"""Maximum number of characters of record text shown for one difference."""


class GivenAnswer(msgspec.Struct, frozen=True):
    """The comparable part of a reply: the rcode, and the (type, TTL, data) of each record at the
    query name, or of the NS records of a referral."""

    rcode: int
    records: frozenset[tuple[int, int, bytes]]

    def text_without(self, other: "GivenAnswer") -> str:
        """Describe this answer for a difference report: its error rcode, or the records that
        *other* lacks."""
        if self.rcode != NOERROR:
            return dns.rcode.to_text(dns.rcode.Rcode(self.rcode))
        own = sorted(self.records - other.records)
        text = ", ".join(f"{ttl_s} {type_text(t)} {rdata_text(t, data)}" for t, ttl_s, data in own)
        if len(text) > _SHOWN_MAX:
            text = f"{text[:_SHOWN_MAX]}…"
        return text or ("nothing more" if self.records else "nothing")


def questions_about(nodes: Mapping[WireName, Node]) -> Iterator[Question]:
    """Yield a question for each name and type in a zone. NSEC and NSEC3 are skipped: NSEC3 records
    can't be queried (RFC 5155 section 7.2.8), and servers differ in whether they answer queries for
    NSEC."""
    for owner in nodes:
        types = (rrtype for rrtype in nodes[owner] if rrtype not in (NSEC, NSEC3))
        yield from (Question(owner, rrtype) for rrtype in types)


def find_signed(here: Address, apexes: Sequence[WireName]) -> set[WireName]:
    """Return those of the zones at *apexes* that have a DNSKEY record on the server *here*. Raises
    InputError if the server can't be reached."""
    found = set()
    for at in range(0, len(apexes), IN_FLIGHT_MAX):
        questions = [Question(apex, DNSKEY) for apex in apexes[at : at + IN_FLIGHT_MAX]]
        for reply in ask_all(here, questions, with_signatures=False):
            answer = () if reply is None else reply.answer
            found |= {record.owner for record in answer if record.rrtype == DNSKEY}
    return found


def answer_in(reply: Message, question: Question) -> GivenAnswer:
    """Return the part of *reply* that answers *question*. Other records are ignored, since servers
    differ in what they add."""
    records = [record for record in reply.answer if record.owner == question.qname]
    if not reply.answer:
        records = [record for record in reply.authority if record.rrtype == NS]
    found = frozenset((record.rrtype, record.ttl_s, record.rdata) for record in records)
    return GivenAnswer(reply.rcode, found)


def compare(
    there: Address, here: Address, questions: Sequence[Question], *, with_signatures: bool
) -> Iterator[str]:
    """Ask both servers all *questions*; yield a line for each that they answer differently.  Raises
    InputError when one can't be reached."""
    for at in range(0, len(questions), IN_FLIGHT_MAX):
        some = questions[at : at + IN_FLIGHT_MAX]
        replies = (ask_all(one, some, with_signatures=with_signatures) for one in (there, here))
        for question, old, new in zip(some, *replies, strict=True):
            if line := _difference(question, old, new):
                yield f"{name_text(question.qname)} {type_text(question.qtype)}: {line}"


def _difference(question: Question, old: Message | None, new: Message | None) -> str:
    if old is None or new is None:
        return f"no answer from {'there' if old is None else 'here'}"
    before, after = answer_in(old, question), answer_in(new, question)
    if before == after:
        return ""
    return f"there {before.text_without(after)}, here {after.text_without(before)}"
