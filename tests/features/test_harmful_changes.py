"""A change that would break answers, leak, or miss its purpose is refused unless it is forced."""

import json
from contextlib import closing

import pytest

from dns_node.config.ineffective import find_ineffective
from dns_node.config.shared_settings import in_force
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import ZONES, Program
from tests.service.signed_node import SignedNode

ZONE, CHILD = "example.com", "lab.example.com"
FILE = "@ 60 SOA ns.test. h 1 60 60 60 60\n@ 60 NS ns.test.\nwww 60 A 192.0.2.7\n"
DS = f"ADD: zone={ZONE} {CHILD} DS 1 13 2 {'ab' * 32}"
NS = f"ADD: zone={ZONE} {CHILD} NS ns.test."
SIGN, RESOLVE = f"DNSSEC {ZONE} on", "SETTINGS access.recursion 10.0.0.0/8"
TABLET, OFFICE = "DEVICE add Tablet 10.0.0.9", "VIEW add office 10.0.0.0/8"
LIST_CHILD = f"VIEW set office zones add {CHILD}"


def open_node(folder, monkeypatch):
    folder.mkdir()
    return closing(SignedNode(folder, monkeypatch, data_dir=str(folder)))


@pytest.fixture
def node(tmp_path, monkeypatch):
    with open_node(tmp_path / "node", monkeypatch) as made:
        Client(made, "allow all", name="files")  # It gives the node a real loader of zone files.
        made.do(f"ADD: www.{ZONE} A 192.0.2.1")
        yield made


def views_with(**keys):
    view = {"name": "kids", "networks": ["10.1.0.0/16"], "recursion": True, **keys}
    return f"SETTINGS views {json.dumps([view])}"


HARMFUL_SETTINGS = {
    "a mistyped device in a view": (TABLET, views_with(devices=["Tablett"])),
    "a mistyped ignored client": (TABLET, "SETTINGS logging.ignored_clients Tablett"),
    "a view that forwards to this node": (views_with(upstreams=["127.0.0.1:10053"]),),
    "no address family": ("SETTINGS recursion.ipv4 false", "SETTINGS recursion.ipv6 false"),
    "TLS with an upstream in clear text": (
        "SETTINGS recursion.upstreams udp://192.0.2.53", "SETTINGS recursion.upstream_tls true",
    ),
}  # fmt: skip
HARMFUL = HARMFUL_SETTINGS | {
    "a DS record for an unsigned child": (NS, f"ZONE add {CHILD}", SIGN, DS),
    "an unsigned child below a DS record": (NS, DS, SIGN, f"ZONE add {CHILD}"),
    "private names in a public zone": (f"ADD: db.{CHILD} A 10.0.0.1", OFFICE, LIST_CHILD),
    "a zone above a local name": (
        RESOLVE,
        "LOCAL add nas.home.lan 10.0.0.2",
        "ADD: tv.home.lan A 10.0.0.3",
    ),
}
HARMLESS = {
    "a device that is added later": (TABLET, views_with(devices=["Printer"])),
    "a DS record for a signed child": (NS, f"ZONE add {CHILD}", f"DNSSEC {CHILD} on", SIGN, DS),
    "a DS record in an unsigned parent": (NS, f"ZONE add {CHILD}", DS),
    "a private copy of a signed child": (NS, DS, SIGN, OFFICE, LIST_CHILD, f"ZONE add {CHILD}"),
    "undoing the removal of a DS record": (
        NS, f"ZONE add {CHILD}", SIGN, f"{DS} force", DS.replace("ADD", "REMOVE"), "UNDO",
    ),
    "a zone that takes over a local name": (
        RESOLVE, "LOCAL add nas.home.lan 10.0.0.2", "ADD: nas.home.lan A 10.0.0.2",
    ),
    "excluding a domain twice": ("ROUTE include @a a.test", *["ROUTE exclude @a a.test"] * 2),
    "excluding a subdomain twice": (
        "ROUTE include @a a.test www.a.test", *["ROUTE exclude @a www.a.test"] * 2,
    ),
}  # fmt: skip


@pytest.mark.parametrize("case", HARMFUL)
def test_a_harmful_line_needs_force(node, case):
    *before, line = HARMFUL[case]
    node.do("ZONES", *before)
    assert node.refuses(line)
    node.do(f"{line} force")


@pytest.mark.parametrize("case", HARMLESS)
def test_a_similar_line_that_does_no_harm_is_accepted(node, case):
    node.do(*HARMLESS[case])


@pytest.mark.parametrize("case", HARMFUL_SETTINGS)
def test_forced_settings_can_be_restored_and_exported(node, case, tmp_path, monkeypatch):
    *before, line = HARMFUL_SETTINGS[case]
    node.do(*before, f"{line} force", "UNDO")
    node.do(f"UNDO {node.store.shared_snapshot().revision()}", "SETTINGS recursion.cookies false")
    with open_node(tmp_path / "copy", monkeypatch) as copy:
        copy.do(*node.do("SETTINGS"))
        assert set(copy.do("SETTINGS")) >= {line for line in node.do("SETTINGS") if line[0] != "#"}


@pytest.mark.parametrize(
    ("before", "path", "body"),
    [
        ((NS, DS, SIGN), "/v1/zones", {"name": CHILD, "file": FILE}),
        ((f"ADD: db.{CHILD} A 192.0.2.2",), "/v1/zones", {"name": CHILD, "file": FILE}),
        (
            (f"ADD: www.{CHILD} A 192.0.2.2",),
            "/v1/zones",
            {"name": CHILD, "file": FILE, "delegate": True},
        ),
        (("ZONES",), "/v1/blocking/lists", {"add": ["ads.example"]}),
    ],
    ids=["below a DS record", "hidden records", "records that can't move", "list without a zone"],
)
def test_a_harmful_request_tells_the_page_to_offer_force(node, before, path, body):
    node.do(*before)
    client = Client(node, "allow all")
    status, problem = client.ask("POST", path, body)[:2]
    assert status == 409 and "/force" in [each.get("pointer") for each in problem["problems"]]
    status, reply = client.ask("POST", f"{path}?force=true", body)[:2]
    texts = [each["text"] for each in reply["messages"]]
    assert status == 200 and len(texts) == len(set(texts))


def test_a_panel_may_create_a_child_before_it_signs_it(node):
    node.do(NS, DS, SIGN)
    zone = {"name": f"{CHILD}.", "kind": "Native", "nameservers": ["ns.test."]}
    assert Program(node, "allow all").ask("POST", ZONES, zone)[0] == 201


def test_forwarding_without_upstreams_is_reported_until_there_are_some(node):
    def ineffective_keys():
        stored = dict(node.store.shared_snapshot().settings())
        return [each.where for each in find_ineffective(in_force(node.settings, stored), stored)]

    node.do("SETTINGS recursion.mode forwarding")
    assert ineffective_keys() == ["recursion.mode"]
    node.do("SETTINGS recursion.upstreams 192.0.2.53")
    assert not ineffective_keys()
