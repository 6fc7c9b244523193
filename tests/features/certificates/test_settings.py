"""Setting up the certificate: names, places of challenges, rights, and bad input."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.owner import Panel, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.certificates.challenges import ChallengePlaces
from dns_node.features.certificates.state import effective_section
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import make_rrset, parse_rdata
from dns_node.wire.rrtypes import CNAME, SOA
from tests.end_to_end.ports import free_ports
from tests.features.certificates.authority import ACCOUNT, KEY_ID, MAC_KEY, Authority
from tests.features.certificates.conftest import LIFETIME_S, NAME
from tests.interfaces.http.conftest import Client

CHALLENGE = f"_acme-challenge.{NAME}"


def places(node, name=NAME):
    """Set *name*; return the places of its challenge as (apex, owner), and the warnings."""
    node.do(f"SETTINGS acme.names {name}")
    with node.store.snapshot() as snapshot:
        section = effective_section(snapshot, node.settings)
        found = ChallengePlaces(snapshot, node.settings, section)
        listed = [tuple(name_text(n)[:-1] for n in each) for each in found.find(section.names[0])]
        return listed, list(found.find_warnings())


def is_refused(node, line):
    before = node.revision()
    reply = node.say(line)
    return reply.exit_status == 1 and node.revision() == before


@pytest.mark.parametrize("name", [NAME, f"*.{NAME}", "DNS.Example.COM."])
def test_the_challenge_is_below_the_name(node, name):
    assert places(node, name) == ([("example.com", CHALLENGE)], [])


def test_cname_and_dname_records_lead_to_the_challenge(node):
    node.do(
        f"ADD: {CHALLENGE} CNAME One.old.example.org.", "ADD: old.example.org DNAME example.com."
    )
    assert places(node)[0] == [("example.com", "one.example.com")]


@pytest.mark.parametrize("limit", ["", "from 10.0.0.0/8 through dns"])
@pytest.mark.parametrize(
    "record", [f"{CHALLENGE} CNAME a.proofs.example.org.", f"{NAME} DNAME proofs.example.org."]
)
def test_a_tenant_can_not_lead_the_challenge_into_a_zone_of_others(node, record, limit):
    node.do("ADD: www.example.org A 192.0.2.1", f"ADD: {record}", "ACCOUNT boss administrator")
    allowed = places(node)
    node.do(f"ACCOUNT tenant allow update on example.com {limit}")
    assert is_refused(node, f"SETTINGS acme.names *.{NAME}")
    node.do("SETTINGS acme.alias proofs.example.org")
    assert places(node) == allowed


def test_a_client_without_a_key_can_not_lead_the_challenge_into_a_zone_of_others(node):
    node.do("ADD: www.example.org A 192.0.2.1", f"ADD: {CHALLENGE} CNAME a.example.org.")
    rules = ["allow update from 10.0.0.1", "allow update on example.com from 10.0.0.2"]
    node.do(f"SETTINGS transfers.rules {json.dumps(rules)}")
    assert is_refused(node, f"SETTINGS acme.names {NAME}")
    rules.append("allow update on example.org from 10.0.0.2")
    node.do(f"SETTINGS transfers.rules {json.dumps(rules)}")
    assert places(node)[0] == [("example.org", "a.example.org")]


@pytest.mark.parametrize("owner", [Secondary(), Panel("panel", "host", "customer")])
def test_a_zone_that_others_manage_leads_the_challenge_only_to_the_alias(node, owner):
    apex = parse_name("example.net")
    soa = make_rrset(SOA, 60, [parse_rdata(SOA, "ns.example. admin.example. 1 2 3 4 5")])
    cname = make_rrset(CNAME, 60, [parse_name("proofs.example.com")])
    rows = (apex, soa), (parse_name("_acme-challenge.example.net"), cname)
    mode = "copy" if owner == Secondary() else "new"
    asyncio.run(node.apply(Import(SourceKey("", compose_owner(owner), apex), mode, rows, (), b"")))
    assert is_refused(node, "SETTINGS acme.names example.net")
    node.do("SETTINGS acme.alias example.com")
    assert places(node, "example.net")[0] == [("example.com", "proofs.example.com")]


def test_a_name_that_is_hosted_elsewhere_needs_an_alias_here(node):
    assert is_refused(node, "SETTINGS acme.names dns.example.net")
    node.do("SETTINGS acme.alias proofs.example.com")
    assert places(node, "dns.example.net")[0] == [("example.com", "proofs.example.com")]
    assert places(node)[0] == [("example.com", CHALLENGE)]


@pytest.mark.parametrize(
    "record",
    [
        f"{CHALLENGE} CNAME proofs.example.net.",
        f"{CHALLENGE} NS ns.example.net.",
        f"{CHALLENGE} CNAME {CHALLENGE}.",
    ],
)
def test_a_name_whose_challenge_the_cluster_can_not_publish_is_refused(node, record):
    node.do(f"ADD: {record}")
    assert is_refused(node, f"SETTINGS acme.names {NAME}")


def test_the_challenge_of_a_private_name_is_public_only_through_a_public_cname(node):
    name, private = (
        "dns.lan.example.com",
        ("lan.example.com", "_acme-challenge.dns.lan.example.com"),
    )
    node.make_private("lan.example.com")
    assert is_refused(node, f"SETTINGS acme.names {name}")
    node.do(f"ADD: {name} A 10.0.0.1")
    found, warnings = places(node, name)
    assert (found, len(warnings)) == ([private], 1)
    node.do(f"ADD: zone=example.com {private[1]} CNAME proofs.example.com.")
    assert places(node, name) == ([private, ("example.com", "proofs.example.com")], [])


def test_a_view_that_replaces_the_challenge_gets_a_warning(node):
    node.make_private("example.org")
    node.do(f'ADD: view=lan {CHALLENGE} TXT "other"')
    assert len(places(node)[1]) == 1


def test_a_name_that_only_a_wildcard_answers_gets_a_warning(node):
    node.do("ADD: *.example.com A 192.0.2.2")
    assert [len(places(node, name)[1]) for name in (NAME, "web.example.com")] == [0, 1]


@pytest.mark.parametrize(
    "items",
    [
        "192.0.2.1", "dns", f"{NAME}:853", "a.*.example.com", "a_b.example.com", "dns.example.net",
        f"{NAME} email=nobody", f"{NAME} colour=red", f"{NAME} key-id=1", "email=me@example.com",
        f"{NAME} password={MAC_KEY}", f"{NAME} key-id=1 password={MAC_KEY}!",
        " ".join(f"n{n}.example.com" for n in range(101)),
    ],
    ids=lambda items: items[:40],
)  # fmt: skip
def test_bad_input_changes_nothing_and_does_not_reach_the_authority(node, authority, items):
    line = f"CERTIFICATE set {items} directory={authority.url}"
    assert is_refused(node, line)
    assert MAC_KEY not in "".join(node.say(line).lines)
    assert not authority.requests


def test_an_authority_that_can_not_be_used_changes_nothing(node, authority, monkeypatch):
    closed = f"https://127.0.0.1:{free_ports(1)[0]}/dir"
    authority.hooks["/page"] = lambda: (200, {}, b"<html>")
    authority.hooks["/list"] = lambda: (200, {}, b"[]")
    others = (authority.url.replace("/dir", path) for path in ("/page", "/list", "/none"))
    for url in (closed, authority.url.replace("https", "http"), *others):
        assert is_refused(node, f"CERTIFICATE set {NAME} directory={url}"), url
    assert is_refused(node, f"CERTIFICATE set {NAME} directory={authority.url} profile=none-such")
    monkeypatch.delenv("SSL_CERT_FILE")
    assert is_refused(node, f"CERTIFICATE set {NAME} directory={authority.url}")


def test_a_dry_run_registers_no_account(node, authority):
    before = node.revision()
    node.do(f"CERTIFICATE set {NAME} directory={authority.url} dry-run")
    assert (node.revision(), authority.payloads(ACCOUNT)) == (before, [])


def test_the_caller_must_have_the_right_to_publish_the_challenge(node, authority):
    body = {"names": [NAME], "directory": authority.url}
    assert Client(node, "allow settings").ask("PUT", "/v1/certificate", body)[0] == 403
    assert not authority.requests
    client = Client(node, "allow settings, read", "allow update on example.com", name="other")
    assert client.ask("PUT", "/v1/certificate", body)[0] == 200
    assert client.ask("GET", "/v1/certificate")[1]["state"] == "ordering"
    assert client.ask("POST", "/v1/certificate/renew")[0] == 200
    assert client.ask("DELETE", "/v1/certificate")[0] == 200
    assert client.ask("GET", "/v1/certificate")[1]["state"] == "off"


@pytest.mark.needs("pebble")
def test_an_external_account_is_bound_and_no_key_is_shown(node, tmp_path_factory, monkeypatch):
    authority = Authority(tmp_path_factory.mktemp("binding"), LIFETIME_S, binds=True)
    try:
        monkeypatch.setenv("SSL_CERT_FILE", authority.trusted)
        line = f"CERTIFICATE set {NAME} directory={authority.url}"
        assert is_refused(node, line)
        assert is_refused(node, f"{line} key-id={KEY_ID} password={MAC_KEY[::-1]}")
        shown = [*node.do(f"{line} key-id={KEY_ID} password={MAC_KEY}")]
        key_line = node.step().issued.pem.splitlines()[2].decode()
    finally:
        authority.stop()
    client = Client(node, "allow all")
    shown += [
        json.dumps(client.ask("GET", f"/v1/{n}")) for n in ("certificate", "settings", "history")
    ]
    shown += [*node.do("HISTORY"), *node.do("CERTIFICATE"), repr(node.replica.commands)]
    assert not [text for text in shown if MAC_KEY in text or key_line in text or "PRIVATE" in text]
