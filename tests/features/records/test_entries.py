"""Requests that say how the node understands typed and pasted text."""

import pytest

from tests.interfaces.http.conftest import Client


def put(client, name, kind, *records, ttl=None):
    edit = {"do": "replace", "name": name, "type": kind, "records": records, "ttl": ttl}
    assert client.ask("POST", "/v1/changes", {"changes": [edit]})[0] == 200


def read(client, name, kind, *values, **more):
    body = {"name": name, "type": kind, "values": values, **more}
    status, reply = client.ask("POST", "/v1/zones/a.test/read/records", body)
    assert status == 200, reply
    return reply


def test_a_form_is_read_field_by_field_and_nothing_changes(client):
    before = client.ask("GET", "/v1/status")[1]["revision"]
    values = {"text": "10 mail"}, {"fields": ["20", "http://b.test"]}, {"fields": ["", " "]}
    reply = read(client, "bücher", "mx", *values, ttl="soon")
    assert (reply["name"], reply["display_name"]) == ("xn--bcher-kva.a.test.", "bücher.a.test.")
    assert [value and value["data"] for value in reply["values"]] == ["10 mail.a.test.", None, None]
    places = [(each["field"], each.get("index"), each.get("part")) for each in reply["problems"]]
    assert places == [("value", 1, 1), ("ttl", None, None)]
    assert client.ask("GET", "/v1/status")[1]["revision"] == before


def test_untouched_data_come_back_identical(client):
    stored = ['"a=1" "b=2"', '""', r'"\"x\""', r"\# 1 ff"]
    reply = read(client, "t", "TXT", *({"data": data} for data in stored), ttl="1h")
    assert ([value["data"] for value in reply["values"]], reply["ttl"]) == (stored, 3600)


def test_an_empty_ttl_is_the_one_that_a_change_without_a_ttl_gives(client):
    put(client, "old.a.test", "A", "192.0.2.1", ttl=77)
    for name in ("old", "new"):
        expected = read(client, name, "A")["ttl"]
        put(client, f"{name}.a.test", "A", "192.0.2.2")
        assert client.ask("GET", f"/v1/rrsets/{name}.a.test/A")[1]["ttl"] == expected


def test_the_place_of_a_ptr_record_is_known_before_it_is_added(node, client):
    def place(asker):
        found = read(asker, "www", "A", {"text": "192.0.2.1"})["reverse"][0]
        return found["zone"], found["creates_zone"]

    limited = Client(node, "allow read update on a.test", name="limited")
    assert (place(client), place(limited)) == (("2.0.192.in-addr.arpa.", True), (None, False))
    put(client, "9.2.0.192.in-addr.arpa", "PTR", "x.a.test")
    assert (place(client), place(limited)) == (("2.0.192.in-addr.arpa.", False), (None, False))


def test_names_that_another_zone_answers_for_cost_a_warning(client):
    put(client, "away.a.test", "NS", "ns.away.a.test")
    assert client.ask("POST", "/v1/zones", {"name": " lab.a.test "})[0] == 200
    warned = [
        name for name in ("x", "x.lab", "x.away", "ns.away") if read(client, name, "A")["warnings"]
    ]
    assert warned == ["x.lab", "x.away"]


def test_pasted_lines_come_with_their_problems_and_what_is_stored(client):
    put(client, "www.a.test", "A", "192.0.2.1", ttl=77)
    text = "www\tA\t192.0.2.2\nbad\nx CNAME web.eu"
    reply = client.ask("POST", "/v1/zones/a.test/read/lines", {"text": text})[1]
    first = reply["rrsets"][0]
    assert (first["ttl"], first["default_ttl"]) == (None, 77)
    assert first["existing"]["records"] == ["192.0.2.1"]
    assert [[note["line"] for note in reply[key]] for key in ("problems", "warnings")] == [[2], [3]]


@pytest.mark.parametrize(
    ("text", "refused"),
    [
        ("www,A,192.0.2.1\nwww.b.test,A,192.0.2.2\nwww.b.test,A,192.0.2.3", [2, 3]),
        ("x.other.de,A,192.0.2.1\nwww.a.test,A,192.0.2.2", [1]),
        ("other.com A 192.0.2.1\napi.dev A 192.0.2.2\nx.other.co.uk A 192.0.2.3", [1, 3]),
        ("x.lab.a.test,A,192.0.2.1\nlab,NS,ns.other.com", [1]),
        ("Zone,Name,Type,Value\nA.test.,x,A,192.0.2.1\nc.de,x,A,192.0.2.2\n,y,A,192.0.2.3", [3, 4]),
        ("Domain,Type,Value\na.test,A,192.0.2.1\nc.de,A,192.0.2.2", [3]),
        ("other.com._report._dmarc TXT v=DMARC1\nother.com.a.test A 192.0.2.1", []),
    ],
)
def test_pasted_rows_of_other_zones_are_refused_by_line(client, text, refused):
    for zone in ("b.test", "lab.a.test"):
        assert client.ask("POST", "/v1/zones", {"name": zone})[0] == 200
    reply = client.ask("POST", "/v1/zones/a.test/read/lines", {"text": text})[1]
    assert [note["line"] for note in reply["problems"]] == refused
    rows = len(text.splitlines()) - ("Type" in text)
    assert sum(len(each["values"]) for each in reply["rrsets"]) == rows - len(refused)


def test_pasted_rows_do_not_reveal_zones_that_the_account_may_not_read(node, client):
    assert client.ask("POST", "/v1/zones", {"name": "b.test"})[0] == 200
    limited = Client(node, "allow read update on a.test", name="limited")
    body = {"text": "b.test A 192.0.2.1\nc.test A 192.0.2.1"}
    assert not limited.ask("POST", "/v1/zones/a.test/read/lines", body)[1]["problems"]


def test_stored_records_are_told_only_to_those_who_may_read_them(node, client):
    put(client, "www.a.test", "A", "192.0.2.1")
    assert read(Client(node, "allow update on a.test", name="w"), "www", "A")["existing"] is None
    other = Client(node, "allow read create on b.test", name="other")
    assert other.ask("POST", "/v1/zones/a.test/read/lines", {"text": ""})[0] == 403
    for asker, exists in ((client, True), (other, False)):
        assert (
            asker.ask("POST", "/v1/read/zone", {"name": "https://a.test/"})[1]["exists"] == exists
        )


@pytest.mark.parametrize(
    "text", ["x" * 1_000_001, "x A 192.0.2.1\n" * 50_000], ids=["long", "many"]
)
def test_too_much_text_is_refused(client, text):
    assert client.ask("POST", "/v1/zones/a.test/read/lines", {"text": text})[0] == 413


def test_a_replacement_leaves_other_records_and_sets_with_problems_as_they_are(client):
    given = [("A", ["192.0.2.1"]), ("TXT", ['"a" "b"', '"192.0.2.1"'])]
    rrsets = [{"zone": "a.test", "type": kind, "records": records} for kind, records in given]
    body = {"old": "192.0.2.1", "new": "gone", "rrsets": rrsets}
    reply = client.ask("POST", "/v1/read/replacement", body)[1]
    assert reply["records"] == [["192.0.2.1"], ['"a" "b"', '"gone"']]
    assert [note["index"] for note in reply["problems"]] == [0]


def test_zones_and_records_are_shown_and_found_in_unicode(client):
    put(client, "bücher.test", "TXT", "Grüße")
    put(client, "a.test", "TXT", "plain")
    for search in ("B%C3%9C", "cher.test", "xn--"):
        zones = client.ask("GET", f"/v1/zones?search={search}")[1]["zones"]
        assert [zone["display_name"] for zone in zones] == ["bücher.test."]
    rrset = client.ask("GET", "/v1/rrsets/xn--bcher-kva.test/TXT")[1]
    assert rrset["records"] == [r'"Gr\195\188\195\159e"']
    body = {"names": [rrset["name"]], "values": [{"type": "TXT", "data": rrset["records"][0]}]}
    shown = client.ask("POST", "/v1/read/display", body)[1]
    assert (shown["names"], shown["values"][0]["fields"]) == (["bücher.test."], ["Grüße"])
    assert (rrset["display_name"], rrset["display"]) == ("bücher.test.", ['"Grüße"'])
    assert rrset["fields"] == [["Grüße"]]
