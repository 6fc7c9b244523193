"""Mistakes in typed records get the same treatment in every interface."""

import asyncio
import shlex

import pytest

from tests.interfaces.fake_node import ask

pytestmark = pytest.mark.usefixtures("zone")


@pytest.fixture
def zone(client, console):
    assert ask(console, "ZONE add a.test ns=ns.example.net").exit_status == 0


def stored(client, name, rrtype):
    return client.ask("GET", f"/v1/rrsets/{name}/{rrtype}")[1].get("records")


def post(client, name, rrtype, data):
    edit = {"do": "add", "name": name, "type": rrtype, "records": [data]}
    return client.ask("POST", "/v1/changes", {"changes": [edit]})


def text_warnings(client, text):
    return client.ask("POST", "/v1/zones/a.test/read", {"text": text})[1]["warnings"]


@pytest.mark.parametrize("record", [
    "x.a.test CNAME @", 'x.a.test MX ["@", 10]', "x.a.test CNAME https://example.net/",
    "x.a.test SRV 0 0 1 example.net:80", "https://x.a.test A 192.0.2.1",
    "x.a.test,y.a.test A 192.0.2.1", "x.a.test NS a.example,b.example",
    'x.a.test TXT "hello" ttl=60', 'x.a.test TXT "hello" dry run',
])  # fmt: skip
def test_a_record_without_a_sensible_meaning_is_refused(console, client, record):
    assert ask(console, f"ADD: {record}").exit_status == 1
    assert post(client, *record.split(None, 2))[0] == 422


@pytest.mark.parametrize(("record", "count"), [
    ("x.a.test MX 10 mail", 1), ('x.a.test MX ["mail", 10]', 1), ("x.a.test.a.test A 192.0.2.1", 1),
    ("x.a.test CNAME y.a.test.a.test", 1), ('x.a.test TXT "v=DMARC1"; p=reject', 1),
    ("x.a.test TXT hello ttl=60", 1), ("x,y.a.test. A 192.0.2.1", 1),
    ("x.a.test MX 0 .", 0), ("x.a.test TXT v=DMARC1; p=reject", 0), ('x.a.test TXT "a ttl=60"', 0),
    ("x.a.test A 192.0.2.1 ; the shop", 0), ("x.a.test CNAME 1.0/25.2.0.192.in-addr.arpa", 0),
    ("a,b._ipp._tcp.a.test TXT x", 0),
])  # fmt: skip
def test_console_and_http_give_the_same_warnings(console, client, record, count):
    warnings = console.table.parse(f"ADD: {record}").invocation.warnings
    assert len(warnings) == count
    name, rrtype, data = record.split(None, 2)
    put = client.ask("PUT", f"/v1/rrsets/{name}/{rrtype}", {"records": [data]})
    for _, reply in (put, post(client, name, rrtype, data)):
        notes = [each for each in reply["notes"] if each.startswith(f"warning: {name} {rrtype}:")]
        assert tuple(each.split(": ", 2)[2] for each in notes) == warnings


@pytest.mark.parametrize("line", [
    "x TXT v=DMARC1; p=reject", "x TXT v=spf1 mx -all", "x CNAME shops.example.net",
    "x.a.test A 192.0.2.1", "x CNAME https://example.net/", "x CAA 0 issue ca;account=1",
])  # fmt: skip
def test_the_text_of_a_zone_gets_a_warning_for_the_suspicious_line(client, line):
    text = f'@ MX 10 mail ; the only one\nw CNAME @\nt TXT ( "a;"\n "b" )\n{line}\n'
    assert [each["line"] for each in text_warnings(client, text)] == [5]


def test_pasted_lines_and_the_text_agree_about_a_doubled_zone(client):
    text = "x.a.test.a.test. A 192.0.2.1"
    pasted = client.ask("POST", "/v1/zones/a.test/read/lines", {"text": text})[1]["warnings"]
    assert pasted[0]["detail"] == text_warnings(client, text)[0]["detail"]


@pytest.mark.parametrize(("typed", "data"), [
    ('CAA 0 issue "ca;account=1"', '0 issue "ca;account=1"'), ('CAA 0 issue ";"', '0 issue ";"'),
    ('CAA "0 issue ca; account=1"', '0 issue "ca; account=1"'),
    ('TXT "two words" "a;b"', '"two words" "a;b"'), ("TXT plain words", '"plain words"'),
    ("""TXT '"a" "b"'""", '"a" "b"'), ("""TXT 'say "hi"'""", r'"say \"hi\""'), ('TXT ""', '""'),
    ("TXT -- --dry-run", '"--dry-run"'), ('MX "10 mx.example.net"', "10 mx.example.net."),
])  # fmt: skip
def test_a_shell_argument_is_one_value(console, client, typed, data):
    arguments = ["x.a.test", "60", *shlex.split(typed)]
    for verb, expected in (("ADD:", [data]), ("REMOVE:", None)):
        asyncio.run(console.handle(verb, arguments=arguments))
        assert stored(client, "x.a.test", arguments[2]) == expected


def test_a_zone_is_added_once_and_removed(console, client):
    assert stored(client, "a.test", "NS") == ["ns.example.net."]
    for line, status in (
        ("add a.test", 1), ("add b.test dry-run", 0), ("show b.test", 1), ("remove", 1),
        ("remove a.test dry-run", 0), ("show a.test", 0), ("delete a.test", 0), ("show a.test", 1),
    ):  # fmt: skip
        assert ask(console, f"ZONE {line}").exit_status == status, line


def test_a_cname_conflict_names_the_way_out(console, client):
    ask(console, "ADD: x.a.test A 192.0.2.1")
    assert "REMOVE: x.a.test. A" in ask(console, "ADD: x.a.test CNAME example.net").lines[-1]
    assert "ALIAS" in ask(console, "ADD: a.test CNAME example.net").lines[-1]
    assert "ALIAS" in str(post(client, "a.test", "CNAME", "example.net"))
