"""The task that resolves the targets of ALIAS records."""

import asyncio
from itertools import cycle

import dns.message
import dns.rrset

from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.aliases.refresh import ALARM_S, KEPT_S, LEAST_S, TARGETS_MAX
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import make_rrset, parse_rdata
from dns_node.wire.rrtypes import ALIAS, SOA, A
from tests.features.aliases.conftest import WWW, ZONE


def add_aliases(leader, targets):
    names = ((parse_name(f"a{n}.{ZONE}"), parse_name(each)) for n, each in enumerate(targets))
    asyncio.run(leader.apply(*(Add(owner, ALIAS, 60, (target,)) for owner, target in names)))


def test_many_records_converge_in_a_few_changes_and_lookups(leader):
    add_aliases(leader, ["lb.test"] * 1000)
    before = leader.last_revision()
    assert len(leader.refresh()) <= 10 and leader.last_revision() - before <= 10
    assert len(leader.marks()) == 1000 and leader.served(f"a999.{ZONE}") == [(60, 7)]
    assert not leader.refresh()


def test_dead_targets_of_one_zone_hold_up_no_other(leader):
    add_aliases(leader, [f"{n}.dead.test" for n in range(TARGETS_MAX + 10)])
    leader.do("ADD: www.working.example ALIAS lb.test.")
    asked = leader.refresh()
    assert "lb.test." in asked[:2] and len(set(asked)) == TARGETS_MAX + 11


def test_a_dead_target_is_asked_less_often_and_its_alarm_ends_with_the_record(leader):
    leader.do(f"ADD: {WWW} ALIAS dead.test.")
    assert 2 < sum(len(leader.refresh(LEAST_S)) for _ in range(20)) < 10
    assert f"alias {WWW}." in leader.aliases.problems()
    leader.do(f"REMOVE: {WWW} ALIAS")
    leader.refresh()
    assert not leader.aliases.problems()


def test_a_new_record_gets_its_addresses_soon_after_a_brief_failure(leader):
    leader.do(f"ADD: {WWW} 60 ALIAS late.test.")
    assert leader.refresh() and not leader.served()
    leader.targets["late.test."] = 9
    leader.refresh(3)
    assert leader.served() == [(60, 9)]


def test_addresses_outlast_a_failure_of_their_target_but_not_of_a_new_one(leader):
    leader.do(f"ADD: {WWW} 60 ALIAS lb.test.")
    leader.refresh()
    leader.targets.clear()
    leader.refresh(LEAST_S)
    leader.refresh(KEPT_S)
    leader.do(f"REPLACE: {WWW} 60 ALIAS dead.test.")
    leader.refresh()
    assert leader.served() == [(60, 7)]
    leader.refresh(ALARM_S)
    assert leader.served() == leader.marks() == []


def test_addresses_of_an_older_release_are_retimed_and_marked(leader):
    add_aliases(leader, ["lb.test"])
    asyncio.run(leader.apply(Add(parse_name(f"a0.{ZONE}"), A, 900, (bytes([192, 0, 2, 7]),))))
    leader.refresh()
    assert leader.served(f"a0.{ZONE}") == [(60, 7)] and leader.marks() == ["lb.test."]


def test_a_secondary_zone_is_left_to_its_primary(leader):
    apex, owner = parse_name("copied.example"), parse_name("www.copied.example")
    soa = make_rrset(SOA, 60, [parse_rdata(SOA, "ns.example. admin.example. 1 2 3 4 5")])
    rows = (apex, soa), (owner, make_rrset(ALIAS, 60, [parse_name("copied.test")]))
    copy = Import(SourceKey("", compose_owner(Secondary()), apex), "copy", rows, (), b"")
    asyncio.run(leader.apply(copy))
    add_aliases(leader, ["lb.test"])
    assert leader.refresh() == ["lb.test."]


def answer_with(leader, find_records):
    """Let the worker answer with the records that *find_records(name, type)* returns."""

    async def ask_workers(request, *_):
        reply = dns.message.make_response(dns.message.from_wire(bytes.fromhex(request.query)))
        name, rrtype = reply.question[0].name, reply.question[0].rdtype
        if records := find_records(str(name), rrtype):
            reply.answer.append(dns.rrset.from_text(name, 0, "IN", rrtype, *records))
        return {0: {"reply": reply.to_wire().hex()}}

    leader.ask_workers = ask_workers


def test_a_target_that_alternates_between_ip_versions_causes_one_change_each_time(leader):
    add_aliases(leader, ["lb.test"])
    answers, before = cycle([["192.0.2.1"], [], [], ["2001:db8::1"]]), leader.last_revision()
    answer_with(leader, lambda *_: next(answers))
    for _ in range(3):
        leader.refresh(LEAST_S)
    assert leader.last_revision() == before + 3


def test_addresses_that_can_not_be_stored_hold_up_no_others_of_the_zone(leader):
    leader.do("SETTINGS limits.records_per_type 20")
    add_aliases(leader, ["lb.test", "many.test", "lb.test"])
    records = {
        ("lb.test.", A): ["192.0.2.7"],
        ("many.test.", A): [f"192.0.2.{n}" for n in range(21)],
    }
    answer_with(leader, lambda *question: records.get(question))
    leader.refresh()
    assert [leader.served(f"a{n}.{ZONE}") for n in range(3)] == [[(60, 7)], [], [(60, 7)]]
