"""Removing a name warns of the records in other zones that point to it."""

import re

import pytest

from dns_node.features.zone_checks.other_zones import ZONES_MAX
from tests.features.zone_checks.test_changes import warnings
from tests.features.zone_checks.test_check import do
from tests.interfaces.fake_node import ask
from tests.interfaces.http.conftest import Client
from tests.work import count_calls

MAIL = "/v1/rrsets/mail.acme.test/A"


@pytest.fixture(autouse=True)
def zone(node):
    do(node, "ADD: acme.test TXT here", "ADD: mail.acme.test A 192.0.2.25")
    do(node, "ADD: www.acme.test A 192.0.2.80", "ADD: spare.acme.test A 192.0.2.9")


def add_brands(client, numbers):
    record = {"do": "add", "type": "MX", "records": ["10 mail.acme.test."]}
    edits = [record | {"name": f"brand{n}.example"} for n in numbers]
    for at in range(0, len(edits), 250):
        reply = client.ask("POST", "/v1/changes", {"changes": edits[at : at + 250]})
        assert reply[0] == 200, reply


def test_one_warning_has_the_count_and_examples(client, console):
    add_brands(client, range(199))
    for option in ("dry-run", ""):
        text = warnings(console, f"REMOVE: mail.acme.test A {option}")
        assert "199" in text and 1 <= text.count("brand") <= 5
    assert not warnings(console, "REMOVE: spare.acme.test A")


def test_only_readable_records_are_counted(node, client):
    add_brands(client, range(30))
    for number, reads in enumerate(("none.example", "brand7.*, brand8.example")):
        rules = "allow read, update on acme.test", f"allow read on {reads}"
        tenant = Client(node, *rules, name=f"tenant{number}")
        text = " ".join(tenant.ask("DELETE", f"{MAIL}?dry_run=true")[1]["notes"])
        assert set(re.findall(r"\d+", text)) == ({"2", "7", "8"} if number else set())
    assert set(re.findall(r"\d+", " ".join(tenant.ask("DELETE", MAIL)[1]["notes"]))) == {*"278"}


@pytest.mark.parametrize(
    "record",
    [
        "x.b.example CNAME www.acme.test.",
        "_sip._tcp.b.example SRV 1 1 1 WWW.acme.test.",
        'b.example TXT "v=spf1 a:www.acme.test -all"',
        "b.example PTR www.acme.test.",
    ],
)
@pytest.mark.parametrize("line", ["REMOVE: www.acme.test A", "ZONE remove acme.test force"])
def test_a_record_counts_that_was_added_after_an_earlier_search(node, console, record, line):
    do(node, "ADD: b.example TXT here", "REMOVE: spare.acme.test A", f"ADD: {record}")
    assert "b.example" in warnings(console, f"{line} dry-run")
    assert "b.example" in warnings(console, line)


def test_a_target_that_still_answers_gets_no_warning(node, client, console):
    add_brands(client, range(2))
    do(node, "ADD: mail.acme.test AAAA 2001:db8::25")
    assert not warnings(console, "REMOVE: mail.acme.test A")
    do(node, "ADD: *.acme.test A 192.0.2.1")
    assert not warnings(console, "REMOVE: mail.acme.test AAAA")
    assert "brand1" in warnings(console, "REMOVE: *.acme.test A")


def test_records_that_move_with_their_target_get_no_warning(client, console):
    add_brands(client, range(1))
    for option in ("dry-run", ""):
        ask(console, "BEGIN")
        ask(console, "REMOVE: mail.acme.test A")
        ask(console, "REPLACE: brand0.example MX 10 www.acme.test.")
        assert not warnings(console, f"COMMIT {option}")
        ask(console, "ABORT")


def test_the_search_is_limited_and_says_so_and_a_series_reads_the_zones_once(node, client, console):
    add_brands(client, range(ZONES_MAX))
    first = count_calls(lambda: warnings(console, "REMOVE: www.acme.test A"))
    assert count_calls(lambda: warnings(console, "REMOVE: spare.acme.test A")) < first / 10
    do(node, "ADD: www.acme.test A 192.0.2.80")
    add_brands(client, range(ZONES_MAX, 2 * ZONES_MAX))
    told = []
    assert (
        count_calls(lambda: told.append(warnings(console, "REMOVE: www.acme.test A"))) < first * 1.2
    )
    assert told != [""]
    do(node, "ADD: spare.acme.test A 192.0.2.9")
    tenant = Client(node, "allow read, update on acme.test, brand999.example", name="tenant")
    assert not tenant.ask("DELETE", "/v1/rrsets/spare.acme.test/A")[1]["notes"]
    (note,) = tenant.ask("DELETE", MAIL)[1]["notes"]
    assert "brand999" in note
