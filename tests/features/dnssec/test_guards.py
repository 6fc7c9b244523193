"""Changes after which resolvers would reject a zone need force."""

import asyncio
import base64
import io
from contextlib import closing

import pytest
from msgspec.structs import replace

from dns_node.dns.dnssec.signing import make_key
from dns_node.features.zone_files import import_plan
from dns_node.wire.dnssec_codes import P256
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import DNSKEY
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program
from tests.service.signed_node import SignedNode
from tests.worlds import WORLD

ZONE, CHILD = "example.com", "lab.example.com"
UNSIGNED = "@ 60 SOA ns h 1 60 60 60 60\n@ 60 NS ns\nns 60 A 192.0.2.1\n"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch, data_dir=str(tmp_path))) as made:
        made.do(f"ADD: www.{ZONE} A 192.0.2.1")
        yield made


@pytest.fixture
def parent(node):
    """The same with a zone below it that is not delegated."""
    assert Client(node, "allow all", name="a").ask("POST", "/v1/zones", {"name": CHILD})[0] == 200
    return node


@pytest.fixture
def signed(tmp_path, monkeypatch):
    """The zone's file as another cluster has signed it."""
    (tmp_path / "other").mkdir()
    with closing(SignedNode(tmp_path / "other", monkeypatch)) as other:
        other.do(f"ADD: www.{ZONE} A 192.0.2.1", f"REPLACE: {ZONE} SOA ns. h. 2100000000 1 1 1 1")
        other.do(f"DNSSEC {ZONE} on")
        return other.text(ZONE)


@pytest.fixture(params=["small", "large"])
def upload(node, monkeypatch, request):
    """A function that replaces the zone with a file, and returns whether that was accepted."""
    if request.param == "large":
        monkeypatch.setattr(import_plan, "STAGED_NAMES_MIN", 1)
    client = Client(node, "allow all")

    def put(text, query=""):
        asked = client.request("PUT", f"/v1/zones/{ZONE}/file{query}")
        sent = replace(asked, file=io.BytesIO(text.encode()))
        return asyncio.run(client.router.answer(sent)).status == 200

    return put


@pytest.mark.parametrize(
    "remedy",
    [(f"DNSSEC {ZONE} on force",), (f"ADD: zone={ZONE} {CHILD} NS ns.test.", f"DNSSEC {ZONE} on")],
)
def test_a_zone_is_not_signed_above_a_child_that_it_does_not_delegate(parent, remedy):
    panel, path = Program(parent, "allow all"), f"{ZONES}/{ZONE}."
    assert parent.say(f"DNSSEC {ZONE} on").exit_status == 1
    assert panel.ask("PUT", path, {"dnssec": True})[0] == 422
    assert panel.ask("POST", f"{path}/cryptokeys", {"active": True})[0] == 422
    parent.do("DNSSEC * on")
    assert parent.state(CHILD).ds and not parent.state(ZONE).ds
    parent.do(*remedy, f"DNSSEC {ZONE} roll")


def test_the_powerdns_api_can_force_the_signing_of_such_a_zone(parent):
    panel = Program(parent, "allow all")
    assert panel.ask("PUT", f"{ZONES}/{ZONE}.?force=true", {"dnssec": True})[0] == 204


def test_such_a_zone_is_taken_over_from_a_server_that_signs_on_the_fly(parent):
    key = make_key(WORLD.rng, P256)
    parent.do(f"ADD: {ZONE} DNSKEY {rdata_text(DNSKEY, key.dnskey)} force")
    parent.do(f"DNSSEC {ZONE} on ECDSAP256SHA256:{base64.b64encode(key.private).decode()}")


def test_an_unsigned_file_replaces_a_signed_one_only_by_force(node, upload, signed):
    assert upload(signed)
    assert not upload(UNSIGNED) and node.state(ZONE).is_elsewhere
    assert upload(UNSIGNED, "?force=true") and not node.rdatas(ZONE, "DNSKEY")


@pytest.mark.parametrize("is_elsewhere", [False, True])
def test_undo_does_not_take_signatures_away(node, upload, signed, is_elsewhere):
    before = node.store.shared_snapshot().revision()
    assert upload(signed) if is_elsewhere else node.do(f"DNSSEC {ZONE} on")
    for line in (f"UNDO {before + 1}", f"UNDO {ZONE} {before}"):
        node.say(line)
        assert node.rdatas(ZONE, "DNSKEY")
