"""The PowerDNS-compatible interface: what breaks programs if it is otherwise, and who may do what.

`tests/end_to_end/test_powerdns_api.py` compares it with a real server.
"""

import asyncio
import base64
import json
import re

import pytest

from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.records import Replace
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import ZONES, Program, rrset

A = "a.example."


@pytest.fixture
def node(tmp_path):
    found = FakeNode(tmp_path, data_dir=str(tmp_path))
    yield found
    found.close()


@pytest.fixture
def program(node):
    """A program that may do everything, and the zone `A`."""
    found = Program(node, "allow all")
    made = {"name": A, "kind": "Native", "nameservers": ["ns1.a.example."]}
    assert found.ask("POST", ZONES, made)[0] == 201
    return found


def test_the_members_of_objects_are_sorted_by_name(program):
    comments = [{"content": "x", "account": "y"}]
    program.patch(A, rrset("www.a.example.", "A", "192.0.2.1", comments=comments))

    def check(pairs):
        names = [name for name, _ in pairs]
        assert names == sorted(names)
        return dict(pairs)

    for target in (ZONES, f"{ZONES}/{A}", "/api", "/api/v1/servers"):
        json.loads(program.raw("GET", target).octets, object_pairs_hook=check)


def test_a_shell_script_finds_the_value_that_it_must_keep(program):
    """acme.sh looks for the first ] after the name, and sends back what stands before it."""
    name = "_acme-challenge.a.example."
    program.patch(A, rrset(name, "TXT", '"first"'))
    text = program.raw("GET", f"{ZONES}/{A}").octets.decode().replace('": ', '":')
    found = re.search(rf'"name":"{re.escape(name)}".*?\]', text)
    assert found and "first" in found[0]


def test_values_that_programs_compare_are_kept(program):
    body = {"kind": "master", "account": "admin", "masters": ["192.0.2.1"], "soa_edit_api": "epoch"}
    assert program.ask("PUT", f"{ZONES}/{A}", body) == (204, "")
    _, zone = program.ask("GET", f"{ZONES}/{A}?rrsets=false")
    kept = zone["kind"], zone["account"], zone["masters"], zone["soa_edit_api"]
    assert kept == ("Master", "admin", ["192.0.2.1"], "epoch")
    program.ask("PUT", f"{ZONES}/{A}", {"soa_edit_api": ""})
    assert program.ask("GET", f"{ZONES}/{A}")[1]["soa_edit_api"] == ""
    program.ask("PUT", f"{ZONES}/{A}", {"soa_edit_api": "default"})
    assert program.ask("GET", f"{ZONES}/{A}")[1]["soa_edit_api"] == "DEFAULT"


def test_a_record_comes_back_as_it_was_written(program):
    long, name = "x" * 300, "t.a.example."
    for kind, text in (
        ("TXT", f'"{long}"'), ("TXT", '"a\\; b"'), ("CNAME", "Www.Example.ORG."),
        ("CAA", '0 issue "ca.example"'), ("HTTPS", '1 . alpn="h2,h3"'),
        ("SSHFP", "1 1 " + "AB" * 20),
    ):  # fmt: skip
        assert program.patch(A, rrset(name, kind, text))[0] == 204, text
        assert program.records(A) == {(name, kind): [text]}
        assert program.patch(A, {"name": name, "type": kind, "changetype": "DELETE"})[0] == 204
    assert list(program.node.machine.writer.reader().values()) == []


def test_a_change_is_made_as_a_whole_or_not_at_all(program):
    program.patch(A, rrset("x.a.example.", "A", "192.0.2.1"))
    alias = rrset("x.a.example.", "CNAME", "y.a.example.")
    status, why = program.patch(A, rrset("z.a.example.", "A", "192.0.2.1"), alias)
    assert status == 422 and "a CNAME must stand alone" in why["error"]
    assert program.records(A) == {("x.a.example.", "A"): ["192.0.2.1"]}
    gone = {"name": "x.a.example.", "type": "A", "changetype": "DELETE"}
    assert program.patch(A, alias, gone)[0] == 204
    assert program.records(A) == {("x.a.example.", "CNAME"): ["y.a.example."]}


def test_all_problems_are_told_at_once(program):
    wrong = [rrset("x.a.example.", "A", "192.0.2.300", "x"), rrset("x", "A", "192.0.2.1")]
    status, why = program.patch(A, *wrong)
    assert status == 422 and len(why["errors"]) == 3
    assert why["error"].startswith("Record x.a.example./A '192.0.2.300': ")


def test_single_records_are_added_and_taken_away(program):
    for change, text in (("EXTEND", "192.0.2.1"), ("EXTEND", "192.0.2.2"), ("PRUNE", "192.0.2.1")):
        assert program.patch(A, rrset("x.a.example.", "A", text, changetype=change))[0] == 204
    assert program.records(A) == {("x.a.example.", "A"): ["192.0.2.2"]}


def test_a_delegation_stays_in_the_zone_that_was_named(program):
    """The name has a zone of its own here, whose name servers must not change."""
    child = "child.a.example."
    body = {"name": child, "kind": "Native", "nameservers": ["ns1.child.a.example."]}
    program.ask("POST", ZONES, body)
    assert program.patch(A, rrset(child, "NS", "ns2.child.a.example."))[0] == 204
    assert program.records(A) == {(child, "NS"): ["ns2.child.a.example."]}
    _, zone = program.ask("GET", f"{ZONES}/{child}?rrset_type=NS")
    assert zone["rrsets"][0]["records"][0]["content"] == "ns1.child.a.example."
    assert program.patch(A, rrset(child, "CNAME", "x.a.example."))[0] == 422


def test_a_token_for_certificates_sees_and_changes_only_those_names(program):
    program.patch(A, rrset("www.a.example.", "A", "192.0.2.1"))
    rule = "allow update on a.example names _acme-challenge.* types TXT"
    acme = Program(program.node, rule, name="acme")
    challenge = rrset("_acme-challenge.a.example.", "TXT", '"x\\;"')
    assert acme.patch(A, challenge) == (204, "")
    assert acme.records(A) == {("_acme-challenge.a.example.", "TXT"): ['"x\\;"']}
    status, why = acme.patch(A, rrset("www.a.example.", "A", "192.0.2.2"))
    assert status == 403 and "acme has no right to update A at www.a.example" in why["error"]
    assert acme.ask("DELETE", f"{ZONES}/{A}")[0] == 403
    assert acme.ask("GET", f"{ZONES}/b.example.")[0] == 403
    assert acme.ask("POST", ZONES, {"name": "b.example.", "kind": "Native"})[0] == 403
    assert [zone["name"] for zone in acme.ask("GET", ZONES)[1]] == [A]
    other = Program(program.node, "allow update on b.example", name="other")
    assert other.ask("GET", ZONES) == (200, [])


def test_a_token_is_taken_from_each_header_that_programs_use(program):
    basic = base64.b64encode(f"program:{program.token}".encode()).decode()
    for headers in (
        {"x-api-key": program.token}, {"authorization": f"Bearer {program.token}"},
        {"authorization": f"Basic {basic}"},
    ):  # fmt: skip
        assert program.raw("GET", ZONES, **headers).status == 200
        assert program.interfaces.find_account(headers) == "program"
    refused = program.raw("GET", ZONES, authorization="Bearer wrong")
    assert (refused.status, refused.octets) == (401, b"Unauthorized")
    assert refused.headers == (("WWW-Authenticate", 'X-API-Key realm="PowerDNS"'),)


def test_a_zone_goes_with_its_notes_and_a_right_to_delete_is_enough(program):
    comments = [{"content": "x", "account": "y"}]
    program.patch(A, rrset("x.a.example.", "A", "192.0.2.1", comments=comments))
    program.ask("PUT", f"{ZONES}/{A}", {"account": "me"})
    Program(program.node, "allow read, drop", name="broom").ask("DELETE", f"{ZONES}/{A}")
    snapshot = program.node.machine.writer.reader()
    assert list(snapshot.values()) == [] and snapshot.zone(parse_name(A)) is None


def test_a_note_that_somebody_spoiled_does_no_harm(program):
    asyncio.run(program.node.apply(PutKey(zone_key(parse_name(A)), "nonsense")))
    assert program.ask("GET", f"{ZONES}/{A}")[1]["kind"] == "Native"


def test_what_would_remove_much_is_refused_with_the_way_out(program):
    names = [f"h{n}.a.example." for n in range(200)]
    assert program.patch(A, *[rrset(name, "A", "192.0.2.1") for name in names])[0] == 204
    gone = [{"name": name, "type": "A", "changetype": "DELETE"} for name in names]
    status, why = program.patch(A, *gone)
    assert status == 422 and "limits.mass_delete_percent" in why["error"]
    assert len(program.records(A)) == 200
    assert program.ask("PATCH", f"{ZONES}/{A}?force=true", {"rrsets": gone})[0] == 204
    assert not program.records(A)


def test_a_public_suffix_is_created_only_by_force(program):
    made = {"name": "com.", "kind": "Native"}
    status, why = program.ask("POST", ZONES, made)
    assert status == 422 and "force=true" in why["error"]
    assert program.ask("POST", f"{ZONES}?force=true", made)[0] == 201


def test_a_change_while_there_is_no_leader_says_that_its_outcome_is_open(program, monkeypatch):
    monkeypatch.setattr("dns_node.service.actions.retries.TIMEOUT_S", 0.0)
    program.node.replica.is_lost = True
    status, why = program.patch(A, rrset("x.a.example.", "A", "192.0.2.1"))
    assert status == 504 and "Send it again" in why["error"]


def test_searching_finds_zones_and_records(program):
    program.patch(A, rrset("www.a.example.", "A", "192.0.2.1"))
    search = "/api/v1/servers/localhost/search-data"
    found = program.ask("GET", f"{search}?q=www*")[1]
    assert [(each["name"], each["content"]) for each in found] == [("www.a.example.", "192.0.2.1")]
    found = program.ask("GET", f"{search}?q=a.exam?le&object_type=zone")[1]
    assert found == [{"name": A, "object_type": "zone", "zone_id": A}]


@pytest.mark.long
def test_searching_finds_the_last_name_of_a_large_zone(program):
    for first in range(0, 25_000, 500):
        names = (f"h{number:05}.a.example." for number in range(first, first + 500))
        program.patch(A, *(rrset(name, "A", "192.0.2.1") for name in names))
    found = program.ask("GET", "/api/v1/servers/localhost/search-data?q=h24999.a.example")[1]
    assert [each["name"] for each in found] == ["h24999.a.example."]


def test_zone_text_is_refused_where_it_would_be_ignored(program):
    body = {"name": "b.example.", "kind": "Native", "zone": "www 60 A 192.0.2.1"}
    assert program.ask("PUT", f"{ZONES}/{A}", body)[0] == 422
    records = {"rrsets": [rrset("b.example.", "A", "192.0.2.1")]}
    for other in (records, {"kind": "Slave", "masters": ["192.0.2.1"]}):
        assert program.ask("POST", ZONES, body | other)[0] == 422


def test_a_large_zone_is_loaded_like_a_file(program, monkeypatch):
    monkeypatch.setattr("dns_node.integrations.powerdns.zone_endpoints.STAGED_RRSETS_MIN", 2)
    loaded = []

    async def load(apex, text, options, actor, **_):
        loaded.append((apex, text))
        raise AssertionError

    monkeypatch.setattr(program.files, "load_text", load)
    record = rrset("x.b.example.", "A", "192.0.2.1")
    body = {"name": "b.example.", "kind": "Native", "rrsets": [record]}
    assert program.ask("POST", ZONES, body)[0] == 500
    ((apex, text),) = loaded
    assert apex == parse_name("b.example.") and "x.b.example. 60 IN A 192.0.2.1" in text


def test_the_addresses_of_an_alias_are_not_shown_and_go_with_it(program):
    """They come from its target: a program that saw them would remove them."""
    program.patch(A, rrset("x.a.example.", "ALIAS", "y.example."))
    found = Replace(parse_name("x.a.example."), 1, 60, (bytes(4),))
    asyncio.run(program.node.apply(found))
    assert program.records(A) == {("x.a.example.", "ALIAS"): ["y.example."]}
    gone = {"name": "x.a.example.", "type": "ALIAS", "changetype": "DELETE"}
    program.patch(A, gone)
    assert program.records(A) == {}
    program.patch(A, rrset("x.a.example.", "ALIAS", "y.example."))
    program.patch(A, gone, rrset("x.a.example.", "A", "192.0.2.1"))
    assert program.records(A) == {("x.a.example.", "A"): ["192.0.2.1"]}


def test_one_name_can_be_asked_for_with_its_disabled_records(program):
    name, disabled = "www.a.example.", [{"content": '"off"', "disabled": True}]
    others = (rrset(each, "A", "192.0.2.1") for each in (name, f"a.{name}", "ww.a.example."))
    program.patch(A, *others, rrset(name, "TXT", records=disabled))

    def found(text):
        return program.ask("GET", f"{ZONES}/{A}?rrset_name={text}")[1]["rrsets"]

    assert found(name.upper()) == [each for each in found("") if each["name"] == name]
    assert [each["type"] for each in found(name)] == ["A", "TXT"]
    assert found("no.a.example.") == found("a..b") == found("other.") == []


def test_comments_need_the_right_to_read_and_survive_an_update_without_it(program):
    comments = [{"content": "ticket 12", "account": ""}]
    program.patch(A, rrset(f"www.{A}", "A", "192.0.2.1", comments=comments))
    writer = Program(program.node, "allow update on a.example names www.*", name="writer")
    (seen,) = writer.ask("GET", f"{ZONES}/{A}")[1]["rrsets"]
    assert seen["records"] and not seen["comments"]
    assert writer.patch(A, seen | {"changetype": "REPLACE", "ttl": 77})[0] == 204
    assert "ticket 12" in str(program.ask("GET", f"{ZONES}/{A}"))


@pytest.mark.parametrize(
    "target", [f"{ZONES}/{A}", f"/v1/zones/{A}/rrsets", "/v1/views", "/external-dns"]
)
def test_a_refusal_gives_the_date_of_the_expired_rule_that_allowed_the_request(program, target):
    rules = "allow read, update on a.example until 2020-01-31", "allow keys until 2021-01-31"
    late = Program(program.node, *rules, name="late")
    reply = late.raw("GET", target, authorization=f"Bearer {late.token}")
    assert reply.status == 403 and b"2020-01-31" in reply.octets
    assert "-01-31" not in str(late.ask("GET", f"{ZONES}/b.example."))
