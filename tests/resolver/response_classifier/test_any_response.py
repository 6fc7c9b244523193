"""Whatever a server says: nothing out of bailiwick is believed."""

import msgspec
from hypothesis import given
from hypothesis import strategies as st

from dns_node.resolver.question import OwnedRRset, Question
from dns_node.resolver.upstreams.response_classifier import NAME_SERVERS_MAX, classify_response
from dns_node.resolver.upstreams.response_kinds import (
    AliasResponse,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
    ReferralResponse,
)
from dns_node.wire.codes import QUERY
from dns_node.wire.messages import Message, Record
from dns_node.wire.names import is_subdomain
from tests.resolver.response_classifier.told import EXAMPLE
from tests.resolver.wire import name, names, rdata_of

CUTS = st.sampled_from([b"\0", name("com"), EXAMPLE, name("www.example.com")])
TYPES = (1, 28, 2, 5, 39, 6, 16, 43, 46, 47)


@st.composite
def records(draw) -> Record:
    rrtype = draw(st.sampled_from(TYPES))
    rdata = draw(rdata_of(rrtype))
    if rrtype == 46:
        rdata = draw(st.sampled_from([b"\0\1", b"\0\2", b"\0\x2f"])) + bytes(17) + b"\0sig"
    owner = draw(names(labels_max=2))
    return Record(
        owner, rrtype, draw(st.sampled_from([1, 1, 1, 3])), draw(st.integers(0, 999)), rdata
    )


@st.composite
def exchanges(draw) -> tuple[Question, bytes, Message]:
    zone = draw(CUTS)
    below = draw(names(labels_max=2))
    asked = Question(below if is_subdomain(below, zone) else zone, draw(st.sampled_from(TYPES)))
    sections = [tuple(draw(st.lists(records(), max_size=6))) for _ in range(3)]
    flags = 0x8000 | draw(st.sampled_from([0, 0x400, 0x80]))
    rcode = draw(st.sampled_from([0, 0, 0, 3, 6]))
    return asked, zone, Message(1, QUERY, flags, rcode, asked, *sections)


def all_held(found) -> list[OwnedRRset]:
    found_sets = []
    for field in found.__struct_fields__:
        value = getattr(found, field)
        values = value if isinstance(value, tuple) else (value,)
        found_sets += [each for each in values if isinstance(each, OwnedRRset)]
    return found_sets


@given(exchanges(), st.booleans())
def test_nothing_out_of_bailiwick_is_ever_believed(exchange, is_spoof_proof):
    asked, zone, made = exchange
    found = classify_response(made, asked, zone, is_spoof_proof=is_spoof_proof)
    for each in all_held(found):
        assert is_subdomain(each.owner, zone)
        assert each.rrset.rdatas and list(each.rrset.rdatas) == sorted(set(each.rrset.rdatas))
    match found:
        case ReferralResponse(below, name_servers, authority, glue):
            assert below != zone and is_subdomain(below, zone) and is_subdomain(asked.qname, below)
            assert name_servers.owner == below
            assert len(name_servers.rrset.rdatas) <= NAME_SERVERS_MAX
            assert {each.owner for each in glue} <= set(name_servers.rrset.rdatas)
            assert all(each.rrset.rrtype in (43, 47, 50) for each in authority)
        case PositiveAnswer() | AliasResponse() | NoDataResponse() | NxDomainResponse():
            at = asked.qname
            for alias in found.aliases:
                if alias.rrset.rrtype == 39:
                    assert is_subdomain(at, alias.owner) and at != alias.owner
                else:
                    assert alias.owner == at
                    [at] = alias.rrset.rdatas
            assert found.target == at
            if isinstance(found, PositiveAnswer):
                assert all(each.owner == at for each in found.answer)
                assert {each.rrset.rrtype for each in found.answer} == {asked.qtype}
            if isinstance(found, NoDataResponse | NxDomainResponse):
                assert is_subdomain(at, zone)
                assert found.soa is None or is_subdomain(at, found.soa.owner)


@given(exchanges(), st.lists(records(), max_size=6), st.permutations(range(3)))
def test_records_from_outside_change_nothing(exchange, more, order):
    asked, zone, made = exchange
    # But for those that say that another zone is meant.
    outside = tuple(
        each for each in more
        if not is_subdomain(each.owner, zone) and each.rrtype not in (2, 6)
    )  # fmt: skip
    sections = [made.answer, made.authority, made.additional]
    sections[order[0]] = outside + sections[order[0]]
    padded = msgspec.structs.replace(
        made, answer=sections[0], authority=sections[1], additional=sections[2]
    )
    assert classify_response(padded, asked, zone) == classify_response(made, asked, zone)


@given(exchanges(), st.booleans(), names(labels_max=2))
def test_a_forwarder_speaks_for_its_suffix_and_for_no_name_that_has_another_way(
    exchange, is_forwarder, other
):
    asked, zone, made = exchange

    def is_elsewhere(found: bytes) -> bool:
        return is_subdomain(found, other)

    found = classify_response(
        made, asked, zone, is_forwarder=is_forwarder, is_elsewhere=is_elsewhere
    )
    if not isinstance(found, PositiveAnswer | AliasResponse | NoDataResponse | NxDomainResponse):
        return
    told = (*found.aliases, *getattr(found, "answer", ()))
    assert all(is_subdomain(each.owner, zone) for each in told)
    for alias in found.aliases:
        if alias.rrset.rrtype == 5 and is_elsewhere(alias.rrset.rdatas[0]):
            assert isinstance(found, AliasResponse) and found.target == alias.rrset.rdatas[0]
    for each in found.authority:
        # The zone of the name may begin above the suffix: that it is absent is told from there.
        is_proof = each.rrset.rrtype in (6, 47, 50) and each.rrset.signatures
        assert is_subdomain(each.owner, zone) or is_forwarder and is_proof
