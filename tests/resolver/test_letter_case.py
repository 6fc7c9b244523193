"""The capitals in record data pass through the resolver (RFC 4343 section 4)."""

import msgspec
import pytest

from dns_node.resolver.cache.cache_file import compose_blocks, parse_blocks
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.iterator.lookup_result import from_cache
from dns_node.resolver.policy.policy import Policy
from dns_node.resolver.policy.rpz_match import PolicyZone
from dns_node.resolver.policy.rpz_rules import SkippedRules, read_rules
from dns_node.resolver.policy.rpz_table import Table
from dns_node.resolver.policy.table_writer import make_table
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.wire.rrtypes import CNAME, PTR, SRV
from dns_node.wire.spelling import spelled_rrset
from tests.resolver.policy.policy_zones import APEX, play
from tests.resolver.wire import name, question, response, rrset

NOW_S = 1000.0
SERVICE = "_ipp._tcp.example SRV"


def classified(asked, *lines):
    said = response(asked, *lines)
    return classify_response(said, question(asked), name("example"), is_spoof_proof=True)


def cache_with(*owned_rrsets):
    cache = RRsetCache(1 << 20)
    for owned in owned_rrsets:
        cache.put(owned, Credibility.AUTHORITATIVE, NOW_S)
    return cache


def written(cache, asked, now_s=NOW_S):
    found = from_cache(cache, question(asked), now_s, needs_validated=False, allows_stale=True)
    return [rdata for owned in found.answer for rdata in owned.rrset.written_rdatas]


def printer():
    return classified(SERVICE, "answer _ipp._tcp.example 60 SRV 0 0 0 Printer.Other.").answer[0]


def loaded(entries):
    cache = cache_with()
    cache.load(parse_blocks(b"".join(compose_blocks(entries))), NOW_S)
    return cache


@pytest.mark.parametrize("age_s", [0, 30, 100], ids=["new", "older", "stale"])
def test_the_cache_and_its_file_keep_the_capitals(age_s):
    cache = cache_with(printer())
    for each in (cache, loaded(cache.dump(NOW_S))):
        assert written(each, SERVICE, NOW_S + age_s) == [bytes(6) + b"\7Printer\5Other\0"]


def test_an_entry_of_release_0_1_0_is_still_read():
    [entry] = cache_with(printer()).dump(NOW_S)
    entry.packed = msgspec.msgpack.encode((SRV, 60, printer().rrset.rdatas, ()))
    assert written(loaded([entry]), SERVICE) == [bytes(6) + b"\7printer\5other\0"]


def test_an_entry_whose_capitals_are_those_of_other_data_is_not_loaded():
    [entry] = cache_with(printer()).dump(NOW_S)
    entry.packed = entry.packed.replace(b"Printer", b"Scanner")
    assert list(loaded([entry]).dump(NOW_S)) == []


@pytest.mark.parametrize("qtype", ["A", "CNAME"])
def test_the_alias_for_a_dname_has_its_capitals_and_none_of_the_question(qtype):
    said = classified(
        f"wWw.oLd.example {qtype}",
        "answer oLd.example 60 DNAME New.Other.",
        "answer wWw.oLd.example 60 CNAME wWw.New.Other.",
    )
    dname, alias = (*said.aliases, *getattr(said, "answer", ()))
    assert alias.rrset.written_rdatas == (b"\3www\3New\5Other\0",)
    assert written(cache_with(dname), "x.old.example A")[1] == b"\1x\3New\5Other\0"


@pytest.mark.parametrize(("rrtype", "qtype"), [(PTR, "PTR"), (CNAME, "CNAME")])
def test_the_data_of_a_policy_zone_keep_their_capitals(rrtype, qtype):
    owner, target = b"\3bad" + APEX, b"\6Garden\5Other\0"
    nodes = [(owner, {rrtype: spelled_rrset(owner, rrtype, 60, [target])})]
    rules = read_rules(APEX, nodes, SkippedRules())
    table = Table(make_table(APEX, rrset("SOA", ". . 1 2 3 4 5"), rules))
    decision, _ = play(Policy(zones=(PolicyZone(APEX, table),)), f"bad. {qtype}")
    assert decision.outcome.answer[0].rrset.written_rdatas == (target,)
