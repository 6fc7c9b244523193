"""The webhook of ExternalDNS: what it reads is what it wrote, and one bad name stops nothing."""

import base64
import logging

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.integrations.external_dns.endpoints import (
    EndpointJson,
    adjust,
    describe_rrset,
    parse_endpoint,
)
from dns_node.wire.rdata import make_rrset
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import ZONES, Program

HOOK = "/external-dns"
TARGETS = {
    "A": st.ip_addresses(v=4).map(str),
    "AAAA": st.ip_addresses(v=6).map(lambda address: address.exploded.upper()),
    "CNAME": st.sampled_from(("Www.Example.org", "x.example.org.")),
    "MX": st.sampled_from(("10 mail.example.org", "10 Mail.example.org.", "0 .")),
    "SRV": st.just("1 2 3 sip.example.org."),
    "TXT": st.sampled_from(("v=spf1 -all", '"quoted"', '"a" "b"', "x" * 300)),
}


@pytest.fixture
def node(tmp_path):
    found = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield found
    found.close()


@pytest.fixture
def hook(node):
    """A program that may change records, and two zones."""
    admin = Program(node, "allow all", name="admin")
    for apex in ("a.example.", "b.example."):
        admin.ask("POST", ZONES, {"name": apex, "kind": "Native", "nameservers": [f"ns1.{apex}"]})
    return Program(node, "allow read, update")


def endpoint(name, kind, *targets, **more):
    return {"dnsName": name, "recordType": kind, "targets": list(targets), **more}


def listed(program):
    status, found = program.ask("GET", f"{HOOK}/records")
    assert status == 200
    return {(each["dnsName"], each["recordType"]): each["targets"] for each in found}


@given(st.sampled_from(sorted(TARGETS)).flatmap(
    lambda kind: st.builds(EndpointJson, st.just("www.example.org"),
                           st.lists(TARGETS[kind], min_size=1, max_size=3), st.just(kind))
))  # fmt: skip
def test_an_adjusted_endpoint_is_read_back_as_it_was_written(wanted):
    adjusted = adjust(wanted)
    assert adjust(adjusted) == adjusted
    owner, rrtype, rdatas = parse_endpoint(adjusted)
    found = describe_rrset(owner, make_rrset(rrtype, 60, rdatas))
    assert sorted(found.targets) == sorted(adjusted.targets)


def test_changes_over_several_zones_are_one_revision(hook):
    reader = hook.node.machine.writer.reader()
    before = reader.revision()
    create = [endpoint("www.a.example", "A", "192.0.2.1"), endpoint("www.b.example", "TXT", '"x"')]
    assert hook.ask("POST", f"{HOOK}/records", {"create": create}) == (204, "")
    reader.renew()
    assert reader.revision() == before + 1
    made = {("www.a.example", "A"): ["192.0.2.1"], ("www.b.example", "TXT"): ['"x"']}
    assert listed(hook) == made
    new = endpoint("www.a.example", "CNAME", "b.example")
    changes = {"updateOld": create[:1], "updateNew": [new], "delete": create[1:], "create": None}
    assert hook.ask("POST", f"{HOOK}/records", changes) == (204, "")
    assert listed(hook) == {("www.a.example", "CNAME"): ["b.example"]}


def test_older_releases_begin_the_names_of_the_lists_with_a_capital(hook):
    old, new = (endpoint("www.a.example", "A", f"192.0.2.{n}") for n in (1, 2))
    assert hook.ask("POST", f"{HOOK}/records", {"Create": [old], "Delete": None}) == (204, "")
    assert listed(hook) == {("www.a.example", "A"): ["192.0.2.1"]}
    hook.ask("POST", f"{HOOK}/records", {"UpdateOld": [old], "UpdateNew": [new]})
    assert listed(hook) == {("www.a.example", "A"): ["192.0.2.2"]}
    hook.ask("POST", f"{HOOK}/records", {"Delete": [new]})
    assert not listed(hook)


def test_names_without_a_zone_are_left_out_and_no_zone_is_made(hook, caplog):
    outside = endpoint("www.elsewhere.example", "A", "192.0.2.1")
    inside = endpoint("www.a.example", "A", "192.0.2.1", setIdentifier="x", labels={"owner": "me"})
    _, adjusted = hook.ask("POST", f"{HOOK}/adjustendpoints", [outside, inside])
    assert adjusted == [endpoint("www.a.example", "A", "192.0.2.1", labels={"owner": "me"})]
    assert hook.ask("POST", f"{HOOK}/adjustendpoints") == (200, [])  # Like JSON null.
    with caplog.at_level(logging.WARNING):
        assert hook.ask("POST", f"{HOOK}/records", {"create": [outside, inside]})[0] == 204
    assert "www.elsewhere.example" in caplog.text
    assert list(listed(hook)) == [("www.a.example", "A")]


def test_a_refusal_is_logged_and_lets_the_program_go_on(hook, caplog):
    """It shows nobody the reason, and a status below 500 ends it."""
    alias = endpoint("x.a.example", "CNAME", "a.example")
    clash = [endpoint("x.a.example", "A", "192.0.2.1"), alias]
    wrong = [endpoint("x.a.example", "A", "nonsense")]
    for create, why in ((clash, "a CNAME must stand alone"), (wrong, "x.a.example A: ")):
        with caplog.at_level(logging.WARNING):
            assert hook.ask("POST", f"{HOOK}/records", {"create": create})[0] == 500
        assert why in caplog.text
    assert listed(hook) == {}


def test_a_bad_name_is_reported_and_the_others_are_published(hook, caplog):
    good = [endpoint(f"www{n}.a.example", "A", f"192.0.2.{n}") for n in range(1, 9)]
    clash = [endpoint("x.a.example", "CNAME", "y.test"), endpoint("x.a.example", "A", "192.0.2.9")]
    wrong = [endpoint("y.a.example", "A", "nonsense"), endpoint("y.a.example", "TXT", "x")]
    lines = endpoint("z.a.example", "A", "192.0.2.1\n192.0.2.2")
    create = [*good[:3], *clash, *good[3:6], *wrong, lines, *good[6:]]
    with caplog.at_level(logging.WARNING):
        status, problem = hook.ask("POST", f"{HOOK}/records", {"create": create})
    assert status == 500
    assert ["x.a.example" in caplog.text, "y.a.example" in caplog.text] == [True, True]
    assert len(problem["problems"]) == 3
    assert set(listed(hook)) == {(each["dnsName"], "A") for each in good}


def test_a_name_keeps_what_it_has_if_the_new_records_are_refused(hook):
    old = endpoint("www.a.example", "A", "192.0.2.1")
    hook.ask("POST", f"{HOOK}/records", {"create": [old]})
    limited = Program(hook.node, "allow read, update on a.example types A", name="limited")
    changes = {"updateOld": [old], "updateNew": [endpoint("www.a.example", "CNAME", "y.test")]}
    assert limited.ask("POST", f"{HOOK}/records", changes)[0] == 500
    assert listed(hook) == {("www.a.example", "A"): ["192.0.2.1"]}


def test_the_token_comes_from_the_address_and_says_which_zones_are_meant(hook):
    basic = base64.b64encode(f"program:{hook.token}".encode()).decode()
    reply = hook.raw("GET", HOOK, authorization=f"Basic {basic}")
    assert (reply.status, reply.octets) == (200, b"{}")
    assert reply.content_type == "application/external.dns.webhook+json;version=1"
    some = Program(hook.node, "allow update on b.example types A", name="some")
    assert some.ask("GET", f"{HOOK}/") == (200, {"include": ["b.example"]})
    create = [endpoint("a.example", "A", "192.0.2.1")]
    assert some.ask("POST", f"{HOOK}/records", {"create": create})[0] == 500
    none = Program(hook.node, "allow update on c.example", name="none")
    assert none.ask("GET", HOOK)[0] == 403
    assert hook.raw("GET", HOOK, authorization="Basic x").status == 401


def test_only_records_that_are_known_are_deleted(hook):
    admin = Program(hook.node, "allow all", name="admin2")
    create = [endpoint("x.a.example", "A", "192.0.2.1", recordTTL=5)]
    hook.ask("POST", f"{HOOK}/records", {"create": create})
    more = {"do": "add", "name": "x.a.example", "type": "A", "records": ["192.0.2.2"]}
    assert admin.ask("POST", "/v1/changes", {"changes": [more]})[0] == 401  # the key is for others
    request = {"authorization": f"Bearer {admin.token}"}
    assert admin.raw("POST", "/v1/changes", {"changes": [more]}, **request).status == 200
    hook.ask("POST", f"{HOOK}/records", {"delete": create})
    assert listed(hook) == {("x.a.example", "A"): ["192.0.2.2"]}
    assert msgspec.json.decode(hook.raw("GET", f"{HOOK}/records").octets)[0]["recordTTL"] == 5
