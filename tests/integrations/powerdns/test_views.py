"""Variants, views and networks, with the requests and replies of PowerDNS 5."""

import ipaddress
import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.shared_settings import read_shared
from dns_node.diagnostics.errors import InputError
from dns_node.dns.answer.views import Views
from dns_node.integrations.powerdns.view_endpoints import with_network
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import add
from tests.features.views.test_overlays import office
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.programs import ZONES, Program, rrset
from tests.service.overlay_node import OverlayNode

SERVER = "/api/v1/servers/localhost"
BASE, VARIANT = "example.com.", "example.com..office"
WWW, MAIL = f"www.{BASE}", f"mail.{BASE}"
PUBLIC = {(WWW, "A"): ["192.0.2.1"], (MAIL, "A"): ["192.0.2.2"]}


def create(program, name, *rrsets, **more):
    return program.ask("POST", ZONES, {"name": name, "kind": "Native", "rrsets": rrsets, **more})


def records(program, name):
    return {key: found for key, found in program.records(name).items() if key[0] != BASE}


def listed(program):
    return [zone["name"] for zone in program.ask("GET", ZONES)[1]]


def put(program, network, view_name):
    return program.ask("PUT", f"{SERVER}/networks/{network}", {"view": view_name})[0]


@pytest.fixture
def program(tmp_path):
    node = FakeNode(tmp_path, data_dir=str(tmp_path))
    made = Program(node, "allow all")
    rrsets = (rrset(name, kind, *contents) for (name, kind), contents in PUBLIC.items())
    assert create(made, BASE, *rrsets, nameservers=["ns.example.net."])[0] == 201
    assert put(made, "10.0.0.0/8", "office") == 204
    yield made
    node.close()


def test_a_variant_has_the_records_that_it_was_given_until_it_is_deleted(program):
    assert listed(program) == [BASE]
    status, made = create(program, VARIANT, rrset(WWW, "A", "10.0.0.7"), account="it")
    assert (status, made["id"], made["name"], made["account"]) == (201, VARIANT, VARIANT, "it")
    assert records(program, VARIANT) == {(WWW, "A"): ["10.0.0.7"]}
    assert records(program, BASE) == PUBLIC
    assert listed(program) == [BASE, VARIANT]
    assert create(program, VARIANT)[0] == 409
    exported = program.ask("GET", f"{ZONES}/{VARIANT}/export")[1]
    assert "10.0.0.7" in exported and MAIL not in exported and "ns.example.net." in exported
    (found,) = program.ask("GET", f"{SERVER}/search-data?q=10.0.0.7")[1]
    assert found["zone_id"] == VARIANT
    assert program.ask("DELETE", f"{ZONES}/{BASE}")[0] == 422
    assert program.ask("DELETE", f"{ZONES}/{VARIANT}")[0] == 204
    assert program.ask("GET", f"{ZONES}/{VARIANT}")[0] == 404
    with program.node.store.snapshot() as snapshot:
        assert snapshot.zone(parse_name(BASE)).overlays == () and not list(
            snapshot.values("powerdns")
        )


def test_a_patch_changes_the_variant_alone_which_stays_without_differences(program):
    create(program, VARIANT, rrset(WWW, "A", "10.0.0.7"))
    comments = [{"content": "inside", "account": "me"}]
    changes = rrset(WWW, "A", changetype="DELETE"), rrset(WWW, "CNAME", MAIL, comments=comments)
    assert program.patch(VARIANT, *changes)[0] == 204
    assert records(program, VARIANT) == {(WWW, "CNAME"): [MAIL]}
    assert records(program, BASE) == PUBLIC
    assert program.patch(VARIANT, rrset(WWW, "TXT", '"beside an alias"'))[0] == 422
    program.ask("DELETE", f"{ZONES}/{VARIANT}")
    same = (rrset(name, kind, *contents) for (name, kind), contents in PUBLIC.items())
    assert create(program, VARIANT, *same)[0] == 201
    assert records(program, VARIANT) == PUBLIC


def test_records_of_a_view_from_other_doors_are_a_variant_with_the_same_keys(tmp_path, monkeypatch):
    node = OverlayNode(tmp_path, monkeypatch)
    node.make(add(f"{WWW} A 192.0.2.1"), office(add(f"{MAIL} A 10.0.0.7")))
    node.do(f"DNSSEC {BASE} on")
    program = Program(node, "allow all")
    assert program.patch(VARIANT, rrset(WWW, "A", "10.0.0.8", changetype="EXTEND"))[0] == 204
    both = {(WWW, "A"): ["10.0.0.8", "192.0.2.1"], (MAIL, "A"): ["10.0.0.7"]}
    assert records(program, VARIANT).items() >= both.items()
    keys = program.ask("GET", f"{ZONES}/{VARIANT}/cryptokeys")
    assert keys == program.ask("GET", f"{ZONES}/{BASE}/cryptokeys")
    assert program.ask("DELETE", f"{ZONES}/{VARIANT}/cryptokeys/{keys[1][0]['id']}")[0] == 422
    assert program.ask("PUT", f"{ZONES}/{VARIANT}", {"dnssec": False})[0] == 422
    assert put(program, "10.1.0.0/16", "lab") == 422  # This node has the views in its file.
    assert program.ask("DELETE", f"{ZONES}/{VARIANT}")[0] == 204
    assert node.seen("office") == node.seen("")
    node.close()


@pytest.mark.parametrize(
    ("name", "rrsets", "more"),
    [
        ("example.org..office", (), {}),
        ("example.com..lab", (), {}),
        ("example.com..Office", (), {}),
        (VARIANT, (), {"dnssec": True}),
        (VARIANT, (rrset(BASE, "SOA", "a. b. 1 2 3 4 5"),), {}),
        (VARIANT, (rrset(WWW, "ALIAS", "example.net."),), {}),
        (VARIANT, (rrset(WWW, "CNAME", MAIL), rrset(WWW, "A", "10.0.0.7")), {}),
    ],
)
def test_a_variant_that_no_view_can_have_is_refused(program, name, rrsets, more):
    assert create(program, name, *rrsets, **more)[0] == 422
    assert listed(program) == [BASE]


def test_a_variant_takes_back_the_soa_that_it_showed(program):
    shown = create(program, VARIANT)[1]["rrsets"]
    assert program.patch(VARIANT, *(each | {"changetype": "REPLACE"} for each in shown))[0] == 204
    assert program.patch(VARIANT, rrset(BASE, "SOA", changetype="DELETE"))[0] == 422


def test_the_rules_of_an_account_hold_in_variants(program):
    create(program, VARIANT, rrset(WWW, "A", "10.0.0.7"))
    acme = Program(program.node, f"allow update on {BASE} types TXT", name="acme")
    assert acme.patch(VARIANT, rrset(WWW, "TXT", '"x"', comments=[]))[0] == 204
    assert records(acme, VARIANT) == {(WWW, "TXT"): ['"x"']}
    assert acme.patch(VARIANT, rrset(WWW, "A", "10.0.0.8"))[0] == 403
    assert acme.ask("DELETE", f"{ZONES}/{VARIANT}")[0] == 403
    assert put(acme, "10.1.0.0/16", "lab") == acme.ask("GET", f"{SERVER}/networks")[0] == 403


def test_a_view_has_its_own_variants_and_the_zones_that_were_added(program):
    office = f"{SERVER}/views/office"
    assert program.ask("GET", f"{SERVER}/views") == (200, {"views": ["office"]})
    assert program.ask("GET", f"{SERVER}/views/lab")[0] == 404
    assert program.ask("POST", office, {"name": BASE})[0] == 204
    assert program.ask("GET", office)[1] == {"zones": [BASE]}
    assert program.ask("DELETE", f"{office}/{BASE}")[0] == 204
    assert program.ask("GET", office)[1] == {"zones": []}
    assert program.ask("POST", office, {"name": VARIANT})[0] == 422
    create(program, VARIANT)
    assert program.ask("POST", office, {"name": VARIANT})[0] == 204
    assert program.ask("GET", office)[1] == {"zones": [VARIANT]}
    put(program, "10.1.0.0/16", "lab")
    assert program.ask("POST", f"{SERVER}/views/lab", {"name": VARIANT})[0] == 422
    assert program.ask("POST", office, {"name": BASE})[0] == 422
    assert program.ask("DELETE", f"{office}/{VARIANT}")[0] == 422


def test_a_network_is_given_to_a_view_and_taken_away(program):
    assert put(program, "2001:db8::1/32", "lab") == 204
    one = {"network": "2001:db8::/32", "view": "lab"}
    assert program.ask("GET", f"{SERVER}/networks/2001:db8::/32") == (200, one)
    assert one in program.ask("GET", f"{SERVER}/networks")[1]["networks"]
    assert put(program, "2001:db8::/32", "") == 204
    assert program.ask("GET", f"{SERVER}/networks/2001:db8::/32")[0] == 404
    assert program.ask("GET", f"{SERVER}/views")[1] == {"views": ["office"]}
    assert put(program, "10.0.0.0/33", "lab") == put(program, "10.1.0.0/16", "No Name") == 422
    assert put(program, "10.1.0.0/16", "lab") == 204
    assert put(program, "10.1.1.0/24", "office") == 422


NETWORKS = ["0.0.0.0/0", "10.0.0.0/8", "10.0.0.0/16", "10.1.0.0/16", "10.1.1.0/24", "::/0"]


@given(st.lists(st.tuples(st.sampled_from(NETWORKS), st.sampled_from(["", "a", "b", "c"]))))
def test_the_narrowest_network_chooses_the_view_as_in_powerdns(requests):
    setting, table = [], {}
    for network, view_name in requests:
        try:
            setting = with_network(setting, network, view_name)
        except InputError:
            continue
        table[ipaddress.ip_network(network)] = view_name
    views = Views(read_shared("views", json.dumps(setting)))
    for address in ("9.0.0.1", "10.0.0.1", "10.1.0.1", "10.1.1.1", "10.2.0.1", "::1"):
        fitting = (n for n, name in table.items() if name and ipaddress.ip_address(address) in n)
        narrowest = max(fitting, key=lambda each: each.prefixlen, default=None)
        assert views.name_of(address) == table.get(narrowest, "")
