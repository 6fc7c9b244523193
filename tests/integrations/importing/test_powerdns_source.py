"""Settings, metadata and records from the API of PowerDNS."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest

from dns_node.cluster.operations.note_values import RecordNote, parse_note
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.contents import DisabledRRset
from dns_node.integrations.importing.model.configuration import Grant, OtherServer
from dns_node.integrations.importing.powerdns.api import open_powerdns
from dns_node.integrations.powerdns.replies import describe_rrset
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.soa import soa_serial
from tests.worlds import WORLD

APEX = parse_name("a.example")
ZONE = {"id": "a", "name": "a.example.", "kind": "Master"}
UPDATES = {"dnsupdate": "yes", "allow-dnsupdate-from": "10.0.0.0/8"}
UPDATE_KEY = {"TSIG-ALLOW-DNSUPDATE": ["k"]}


@pytest.fixture(scope="module")
def source_of():
    """Return a function that opens an API with one zone. A reply that is a number is a status."""
    replies = {}

    class Api(BaseHTTPRequestHandler):
        def do_GET(self):
            reply = replies.get(self.path.removeprefix("/api/v1/servers/localhost/"), 404)
            self.send_response(reply if isinstance(reply, int) else 200)
            self.end_headers()
            self.wfile.write((reply if isinstance(reply, str) else json.dumps(reply)).encode())

    def open_source(settings, metadata, others=()):
        replies.clear()
        replies["config"] = [{"name": name, "value": value} for name, value in settings.items()]
        replies["zones/a/metadata"] = [{"kind": k, "metadata": v} for k, v in metadata.items()]
        replies["zones/a/export"] = "@ 60 SOA ns. h. 7 2 3 4 5\n@ 60 NS ns.\n"
        replies.update({"zones": [ZONE], "tsigkeys": [], **dict(others)})
        return open_powerdns(f"http://127.0.0.1:{server.server_port}", "key", WORLD)

    with HTTPServer(("127.0.0.1", 0), Api) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield open_source
        server.shutdown()


@pytest.mark.parametrize(("settings", "metadata"), [
    ({"disable-axfr": "yes", "allow-axfr-ips": "10.0.0.1"}, {"TSIG-ALLOW-AXFR": ["k"]}),
    ({"disable-axfr": ""}, {"ALLOW-AXFR-FROM": ["10.0.0.1"]}),
    ({}, {"ALLOW-AXFR-FROM": ["AUTO-NS", "!10.0.0.1", "10.0.0.0/8"], "TSIG-ALLOW-AXFR": [""]}),
    (UPDATES | {"dnsupdate": "no"}, UPDATE_KEY),
    (UPDATES | {"allow-dnsupdate-from": ""}, UPDATE_KEY),
    (UPDATES | {"lua-dnsupdate-policy-script": "policy.lua"}, UPDATE_KEY),
    (UPDATES | {"dnsupdate-require-tsig": "yes"}, {}),
    (UPDATES, UPDATE_KEY | {"ALLOW-DNSUPDATE-FROM": ["nowhere"]}),
])  # fmt: skip
def test_restrictions_leave_no_rights(source_of, settings, metadata):
    assert source_of(settings, metadata).configuration.zones[0].grants == ()


def test_a_listed_key_updates_from_listed_addresses(source_of):
    found = source_of(UPDATES | {"dnsupdate-require-tsig": "yes"}, UPDATE_KEY).configuration
    assert found.zones[0].grants == (Grant("update", ("10.0.0.0/8",), "k"),) and not found.left


def test_a_secondary_zone_keeps_the_key_for_its_primaries(source_of):
    zones = [ZONE | {"kind": "Slave", "masters": ["[2001:db8::1]:54"]}]
    (zone,) = source_of(UPDATES, {"AXFR-MASTER-TSIG": ["k"]}, {"zones": zones}).configuration.zones
    assert zone.primaries == (OtherServer("2001:db8::1", 54, "k"),)
    assert zone.grants == (Grant("notify", ("2001:db8::1",), "k"),)


def test_losses_and_unknown_names_are_reported_without_secrets(source_of):
    settings = {
        "launch": "gmysql:a,geoip",
        "gmysql-a-host": "h",
        "novel": "s3cret",
        "resolver": "no",
    }
    metadata = {"NOVEL": ["s3cret"], "ALLOW-AXFR-FROM": ["auto-ns"], "SOA-EDIT-API": ["DEFAULT"]}
    left = source_of(settings, metadata).configuration.left
    for name, problem in zip(("novel", "geoip", "NOVEL", "AUTO-NS"), left, strict=True):
        assert name in str(problem) and "s3cret" not in str(problem)


def test_a_backend_without_metadata_and_keys_is_imported(source_of):
    source = source_of({}, {}, {"zones/a/metadata": 404, "tsigkeys": 500})
    assert APEX in source.read(source.configuration.zones[0]).nodes


@pytest.mark.parametrize("path", ["config", "zones", "zones/a/metadata", "tsigkeys"])
@pytest.mark.parametrize("reply", [{}, [1], [{}], None, "<html>", 500])
def test_an_unexpected_reply_is_an_error_that_names_the_request(source_of, path, reply):
    with pytest.raises(InputError, match=path):
        source_of(UPDATES, UPDATE_KEY, {path: reply})


@pytest.mark.parametrize(("edited", "serial"), [(9, 9), (3, 7), (2**32 - 1, 7)])
def test_the_later_of_the_stored_and_the_served_serial_is_used(source_of, edited, serial):
    source = source_of({}, {}, {"zones/a": {"edited_serial": edited}})
    contents = source.read(source.configuration.zones[0])
    assert soa_serial(contents.nodes[APEX][SOA].rdatas[0]) == serial


def test_comments_and_disabled_records_are_kept_or_reported(source_of):
    commented = {"name": "a.example.", "comments": [{"content": "one"}, {"content": "two"}]}
    records = [{"content": text, "disabled": True} for text in ("192.0.2.8", "192.0.2.999")]
    disabled = {"type": "A", "ttl": 30, "records": records}
    rrsets = [commented | {"type": "NS"}, commented | disabled]
    source = source_of({}, {}, {"zones/a": {"rrsets": rrsets}})
    contents = source.read(source.configuration.zones[0])
    assert contents.comments == {(APEX, NS): "one\ntwo"}
    assert contents.disabled == (DisabledRRset("a.example.", "A", 30, ("192.0.2.8",)),)
    record, comment = map(str, contents.warnings)
    assert "192.0.2.999" in record and "a.example. A" in comment


def test_stored_fields_are_kept_and_refused_ones_are_reported(source_of):
    zones = [ZONE | {"account": "customer", "catalog": "catalog.example."}]
    found = source_of({}, {"X-Plan": ["small"]}, {"zones": zones}).configuration
    note = {"kind": "Master", "account": "customer", "metadata": {"X-Plan": ["small"]}}
    assert json.loads(found.zones[0].note) == note
    assert ["catalog" in str(problem) for problem in found.left] == [True]


def test_comments_keep_their_records_authors_and_times(source_of):
    records = [{"content": name, "disabled": False} for name in ("z.", "b.")]
    comments = [{"content": text, "account": "me", "modified_at": 5} for text in ("", "spare")]
    rrset = {
        "name": "a.example.",
        "type": "NS",
        "ttl": 60,
        "records": records,
        "comments": comments,
    }
    export = "@ 60 SOA ns. h. 7 2 3 4 5\n@ 60 NS b.\n@ 60 NS z.\n"
    source = source_of({}, {}, {"zones/a": {"rrsets": [rrset]}, "zones/a/export": export})
    contents = source.read(source.configuration.zones[0])
    (note,) = contents.notes.values()
    assert describe_rrset(APEX, NS, contents.nodes[APEX][NS], parse_note(note, RecordNote)) == rrset
