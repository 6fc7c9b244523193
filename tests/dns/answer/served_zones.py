"""Signed zones as they are served: what `look_up` finds in them, given to our own validator."""

from dns_node.dns.answer.lookup import Scope
from dns_node.dns.answer.sections import ANSWER, AUTHORITY
from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DS, NS
from tests.dns.answer.dict_view import DictView, DictZone
from tests.resolver.signed_zone import SignedZone
from tests.resolver.validator.world import World


def view_of(*zones: SignedZone) -> DictView:
    """Return a view that holds *zones*."""
    return DictView(
        *(DictZone(zone.zone_name, zone.nodes, number) for number, zone in enumerate(zones, 1))
    )


class ServedWorld(World):
    """A tree of zones that are all served from one view: a validator asks it what `look_up` says,
    with the signatures, as of a forwarder."""

    def __init__(self, *zones: SignedZone, **settings):
        super().__init__(*zones, **settings)
        self.view = view_of(*zones)

    def said(self, asked: Question) -> Claim:
        sections = Scope(self.view, True).look_up(asked.qname, asked.qtype)
        answer, authority = (
            tuple(OwnedRRset(entry.owner, _sent(entry)) for entry in sections.entries[number])
            for number in (ANSWER, AUTHORITY)
        )
        return Claim(asked, sections.rcode, answer, authority, None)


def referral(parent: SignedZone, name: bytes) -> tuple[Question, Claim]:
    """Return what a referral for *name* from *parent* alone claims of the cut's DS."""
    sections = Scope(view_of(parent), True).look_up(name, 1)
    assert not sections.is_authoritative
    entries = sections.entries[AUTHORITY]
    assert entries[0].rrset.rrtype == NS
    asked = Question(entries[0].owner, DS)
    rest = [OwnedRRset(entry.owner, _sent(entry)) for entry in entries[1:]]
    answer = tuple(held for held in rest if held.rrset.rrtype == DS)
    authority = tuple(held for held in rest if held.rrset.rrtype != DS)
    return asked, Claim(asked, 0, answer, authority, parent.zone_name)


def _sent(entry) -> RRset:
    rrset = entry.rrset
    return RRset(rrset.rrtype, entry.ttl_s, rrset.rdatas, rrset.signatures)
