"""Compares how two servers answer for every name and type of the imported zones."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from ipaddress import ip_address
from itertools import batched
from typing import Final

import dns.rcode
import msgspec

from dns_node.config.address import Address
from dns_node.dns.zone.pool import Pool
from dns_node.integrations.importing.powerdns.lua_records import LUA
from dns_node.integrations.importing.verify.answers import IN_FLIGHT_MAX, ask_all
from dns_node.integrations.importing.verify.local_clients import Client
from dns_node.system.world import World
from dns_node.wire.codes import AA, NOERROR
from dns_node.wire.messages import Message, Question
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import (
    AAAA,
    ALIAS,
    CDNSKEY,
    CDS,
    DNSKEY,
    NS,
    NSEC,
    NSEC3,
    NSEC3PARAM,
    RRSIG,
    SOA,
    ZONEMD,
    A,
)
from dns_node.wire.soa import is_later, soa_serial

BIND_SIGNING_STATE: Final = 65534
"""The private type in which BIND notes the progress of signing."""
_NOT_COMPARED: Final = frozenset(
    (RRSIG, NSEC, NSEC3, NSEC3PARAM, CDS, CDNSKEY, ZONEMD, BIND_SIGNING_STATE, ALIAS, LUA)
)
"""Types that each signer generates in its own way, and those that are instructions, not data."""
_SHOWN_MAX: Final = 200
"""Maximum number of characters of record text shown for one difference."""


class GivenAnswer(msgspec.Struct, frozen=True):
    """The comparable part of a reply: the rcode, and the (type, TTL, data) of each record at the
    query name, or of the NS records of a referral."""

    rcode: int
    records: frozenset[tuple[int, int, bytes]]

    def text_without(self, other: GivenAnswer) -> str:
        """Describe this answer for a difference report: its error rcode, or the records that
        *other* lacks."""
        if self.rcode != NOERROR:
            return dns.rcode.to_text(dns.rcode.Rcode(self.rcode))
        own = sorted(self.records - other.records)
        text = ", ".join(f"{ttl_s} {type_text(t)} {rdata_text(t, data)}" for t, ttl_s, data in own)
        if len(text) > _SHOWN_MAX:
            text = f"{text[:_SHOWN_MAX]}…"
        return text or ("nothing more" if self.records else "nothing")


def questions_about(types: Mapping[WireName, Iterable[int]]) -> Iterator[Question]:
    """Yield a question for each name and comparable type in *types*."""
    for owner in types:
        yield from (Question(owner, each) for each in types[owner] if each not in _NOT_COMPARED)


def find_signed(here: Address, apexes: Sequence[WireName], world: World) -> set[WireName]:
    """Return those of the zones at *apexes* that have a DNSKEY record on the server *here*. Raises
    InputError if the server can't be reached."""
    found = set()
    for batch in batched(apexes, IN_FLIGHT_MAX):
        questions = [Question(apex, DNSKEY) for apex in batch]
        for reply in ask_all(here, questions, Client(), world):
            answer = () if reply is None else reply.answer
            found |= {record.owner for record in answer if record.rrtype == DNSKEY}
    return found


def serves(server: Address, apex: WireName, client: Client, world: World) -> bool:
    """Return whether *server* answers *client* from the zone at *apex*. Raises InputError if the
    server can't be reached."""
    (reply,) = ask_all(server, [Question(apex, SOA)], client, world)
    if reply is None or not reply.flags & AA:
        return False
    return any((each.owner, each.rrtype) == (apex, SOA) for each in reply.answer)


def answer_in(reply: Message, question: Question) -> GivenAnswer:
    """Return the part of *reply* that answers *question*. Signatures and other records are ignored,
    since servers differ in what they add, and in how far they follow a CNAME."""
    records = [r for r in reply.answer if r.owner == question.qname and r.rrtype != RRSIG]
    if not reply.answer and not reply.flags & AA:
        records = [record for record in reply.authority if record.rrtype == NS]
    found = frozenset((record.rrtype, record.ttl_s, record.rdata) for record in records)
    return GivenAnswer(NOERROR if found else reply.rcode, found)


def compare(
    there: Address,
    here: Address,
    questions: Sequence[Question],
    client: Client,
    pools: Mapping[WireName, Pool],
    world: World,
) -> Iterator[str]:
    """Ask both servers all *questions* as *client*; yield a line for each that they answer
    differently. *pools* are those of the old server. Raises InputError if one can't be reached."""
    for some in batched(questions, IN_FLIGHT_MAX):
        replies = (ask_all(one, some, client, world) for one in (there, here))
        for question, old, new in zip(some, *replies, strict=True):
            now_s = int(world.clock.time())
            if line := _difference(question, old, new, pools.get(question.qname), now_s):
                yield f"{name_text(question.qname)} {type_text(question.qtype)}: {line}"


def _difference(
    question: Question, old: Message | None, new: Message | None, pool: Pool | None, now_s: int
) -> str:
    if old is None or new is None:
        return f"no answer from {'there' if old is None else 'here'}"
    before, after = answer_in(old, question), answer_in(new, question)
    if before != after and not _is_expected(question.qtype, before, after, pool):
        return f"there {before.text_without(after)}, here {after.text_without(before)}"
    if _is_signed(old, question, now_s) and not _is_signed(new, question, now_s):
        return "there signed, here without a current signature"
    return ""


def _is_expected(rrtype: int, before: GivenAnswer, after: GivenAnswer, pool: Pool | None) -> bool:
    """Return whether a correct import explains why two answers differ: the serial is later, there
    are more keys, or other members of the *pool* were drawn."""
    old, new = ({data for _, _, data in each.records} for each in (before, after))
    if not new or any(each[0] != rrtype for each in before.records | after.records):
        return False
    if rrtype == DNSKEY:
        return old <= new
    if rrtype == SOA and old:
        rest = {
            (ttl_s, data[:-20], data[-16:]) for _, ttl_s, data in before.records | after.records
        }
        return len(rest) == 1 and is_later(soa_serial(min(new)), soa_serial(min(old)))
    if rrtype in (A, AAAA) and old and pool is not None:
        return old | new <= {ip_address(each.address).packed for each in pool.members}
    return False


def _is_signed(reply: Message, question: Question, now_s: int) -> bool:
    """Return whether the answer has an unexpired signature (RFC 4034 section 3.1.5)."""
    records = [each for each in reply.answer if each.owner == question.qname] or reply.authority
    expirations = (int.from_bytes(each.rdata[8:12]) for each in records if each.rrtype == RRSIG)
    return any(is_later(each, now_s) for each in expirations)
