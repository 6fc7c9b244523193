"""Comments stay at the position of their records, and searches find them."""

import asyncio

import pytest

from dns_node.cluster.operations.note_keys import zone_key
from dns_node.features.records.imported_notes import plan_notes
from dns_node.wire.names import parse_name
from tests.integrations.powerdns.test_zones import A, node, program
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.programs import ZONES, rrset

__all__ = ["node", "program"]

WWW = f"www.{A}"
PAIRS = {"192.0.2.30": "off", "192.0.2.20": "", "192.0.2.10": "ten", "192.0.2.9": "nine"}


def comments(texts):
    return [{"content": text, "account": ""} for text in texts]


@pytest.fixture(autouse=True)
def commented(program):
    records = [{"content": data, "disabled": text == "off"} for data, text in PAIRS.items()]
    program.patch(A, rrset(WWW, "A", records=records, comments=comments(PAIRS.values())))


def pairs(program):
    (found,) = program.ask("GET", f"{ZONES}/{A}?rrset_name={WWW}")[1]["rrsets"]
    both = zip(found["records"], found["comments"], strict=False)
    return {record["content"]: comment["content"] for record, comment in both}


def test_comments_stay_when_other_records_come_and_go(program, node):
    assert list(pairs(program).items()) == list(PAIRS.items())
    ask(session_at(node), f"ADD: {WWW} 60 A 192.0.2.1")
    assert pairs(program) == PAIRS
    program.patch(A, rrset(WWW, "A", "192.0.2.10", "192.0.2.30", changetype="PRUNE"))
    assert pairs(program) == {"192.0.2.20": "", "192.0.2.9": "nine", "192.0.2.1": ""}


def test_comments_without_records_follow_the_order_that_was_shown(program):
    program.patch(A, rrset(WWW, "A", records=None, comments=comments("abcd")))
    assert pairs(program) == dict(zip(PAIRS, "abcd", strict=True))


def test_a_search_finds_comments_and_disabled_records(program):
    def search(query):
        found = program.ask("GET", f"/api/v1/servers/localhost/search-data?q={query}")[1]
        return [(each["object_type"], each["content"], each.get("disabled")) for each in found]

    assert search("NIN*") == [("comment", "nine", None)]
    assert search("*.30") == [("record", "192.0.2.30", True)]
    assert search("nine&object_type=record") == search("*.30&object_type=comment") == []


@pytest.mark.parametrize(("is_included", "count"), [("true", 4), ("false", 3)])
def test_disabled_records_can_be_left_out(program, is_included, count):
    query = f"rrset_name={WWW}&record_count=true&include_disabled={is_included}"
    zone = program.ask("GET", f"{ZONES}/{A}?{query}")[1]
    assert zone["record_count"] == len(zone["rrsets"][0]["records"]) == count


@pytest.mark.parametrize(("is_replacing", "account"), [(False, "here"), (True, "there")])
def test_an_import_overwrites_an_account_only_on_request(program, node, is_replacing, account):
    program.ask("PUT", f"{ZONES}/{A}", {"account": "here"})
    notes = {zone_key(parse_name(A)): '{"kind":"Master","account":"there"}'}
    edits, warnings = plan_notes(node.machine.writer.reader(), notes, is_replacing=is_replacing)
    asyncio.run(node.apply(*edits.operations))
    (zone,) = program.ask("GET", ZONES)[1]
    assert (zone["kind"], zone["account"], not warnings) == ("Master", account, is_replacing)
