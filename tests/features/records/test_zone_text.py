"""What the page asks before it changes a zone: the records in a text, and name servers."""

from tests.interfaces.http.conftest import Client


def read(client, text):
    return client.ask("POST", "/v1/zones/a.test/read", {"text": text})


def test_lines_are_read_as_in_a_zone_file(client):
    text = """www A 192.0.2.1
; comment www A: the shop
$TTL 1h
$ORIGIN lab.a.test.
@ MX ( 10 ; the only one
       mail )
"""
    assert [tuple(each.values()) for each in read(client, text)[1]["rrsets"]] == [
        ("www.a.test.", "A", None, ["192.0.2.1"], "the shop"),
        ("lab.a.test.", "MX", 3600, ["10 mail.lab.a.test."], ""),
    ]


def test_bad_lines_are_named_and_no_file_is_included(node, client):
    status, reply = read(client, "www A 192.0.2.1\nwww A 300\n$INCLUDE other.zone\n")
    assert status == 422
    assert [each["detail"][:7] for each in reply["problems"]] == ["Line 2:", "Line 3:"]
    assert read(Client(node, "allow read", name="reader"), "")[0] == 403


def test_the_name_servers_of_the_first_zone_are_suggested_for_the_next(client):
    assert not client.ask("GET", "/v1/name-servers")[1]["chosen"]
    assert client.ask("POST", "/v1/zones", {"name": "a.test", "name_servers": ["a..b"]})[0] == 422
    servers = ["ns1.example.net.", "ns2.example.net."]
    assert client.ask("POST", "/v1/zones", {"name": "a.test", "name_servers": servers})[0] < 300
    assert client.ask("GET", "/v1/rrsets/a.test/NS")[1]["records"] == servers
    assert client.ask("GET", "/v1/name-servers")[1] == {"name_servers": servers, "chosen": True}
