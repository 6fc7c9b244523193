"""Every kind of restore brings back the old records with the latest keys and a later serial."""

import json

import pytest

from dns_node.dns.zone.owner import is_secondary, primary_serial
from dns_node.store.reseed import GAP_MAX
from dns_node.store.setting_entries import access_name
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, DS, ZONEMD
from dns_node.wire.soa import is_later
from tests.driver.lone_node import (
    ACCESS,
    APEX,
    CHILD,
    COPY,
    DAY_S,
    ZONE,
    check_signed_like,
    entered,
    nodes_in,
    on_lone_node,
)
from tests.driver.signatures import find_faults, is_trusted_by
from tests.features.backups.places import is_sound, reading

pytestmark = [pytest.mark.long, pytest.mark.needs("namespaces")]


def use_all_features(site):
    """Yield whenever the cluster has reached another state."""
    site.follow_primary()
    site.do(
        "VIEW add office 10.0.0.0/8",
        f"ADD: www.{ZONE} A 10.0.0.1 view=office",
        f"POOL add pool.{ZONE} 192.0.2.101 192.0.2.102 check=tcp:80",
        f"ADD: shop.{ZONE} ALIAS www.{ZONE}",
        f"COMMENT www.{ZONE} A the shop",
        f"VIEW set office zones add corp.{ZONE}",
        f"ZONE add corp.{ZONE} force",
        f"ZONE add {CHILD} force",
        f"DELEGATE {CHILD}",
        "ZONE add 2.0.192.in-addr.arpa",
        f"REVERSE {ZONE} on",
        "LOCAL add nas.lan 10.0.0.9",
        "BLOCK add bad.example",
        "KV SET key value",
        "ACCOUNT add robot operator",
        *(f"ADD: many.{ZONE} TXT {number}" for number in range(5)),
    )
    yield site.let_pass(0)
    yield site.do(f"DNSSEC {ZONE} on separate force", f"DNSSEC {CHILD} on")
    yield site.let_pass(2)
    site.do(f"DNSSEC {ZONE} zonemd", f"DNSSEC {ZONE} roll zsk", f"DNSSEC {CHILD} roll ED25519")
    yield site.let_pass(2)
    site.let_pass(4)
    site.do(f"DNSSEC {ZONE} nsec3", f"DNSSEC {ZONE} roll ksk", f"ADD: late.{ZONE} A 192.0.2.9")
    site.let_pass(6)
    yield site.do("SETTINGS limits.records_per_type 4")


@on_lone_node
def test_a_store_with_all_features_restores_with_all_options(site):
    zones = [(parse_name(zone), view) for zone, view in ((ZONE, ""), (ZONE, "office"), (CHILD, ""))]
    states, access = {}, site.grant()
    for _ in use_all_features(site):
        with site.snapshot() as snapshot:
            states[revision := snapshot.revision()] = {
                each: nodes_in(snapshot, *each) for each in zones
            }
    latest, serials = (
        states[revision],
        {parse_name(z): site.header(z).serial for z in (ZONE, CHILD)},
    )
    files = site.back_up("backup")
    site.stop(30 * DAY_S)  # All signatures in the backup have expired.
    for as_of in (None, *states):
        for given, gap in ((files.key, None), (files.key, 500), (None, None), (None, 500)):
            new, report = site.restore_elsewhere(files._replace(key=given), as_of, gap)
            assert is_sound(new)
            with reading(new) as snapshot:
                found = {each: nodes_in(snapshot, *each) for each in zones}
                assert snapshot.setting(access_name(APEX)) == access
                copied = snapshot.zone(parse_name(COPY))
                assert is_secondary(copied) and copied.serial == 7
                raised = [is_later(snapshot.zone(apex).serial, serials[apex]) for apex in serials]
            for each, nodes in found.items():
                assert entered(nodes) == entered(states[as_of or revision][each])
                if given:
                    check_signed_like(latest[each], each[0], nodes, site.now_s())
            is_without_keys = not given and DNSKEY in found[APEX, ""][APEX]
            assert any(CHILD in line for line in report) == is_without_keys
            if not is_without_keys:
                assert all(raised)
            child = parse_name(CHILD)
            if given and (ds := found[APEX, ""][child].get(DS)):
                assert is_trusted_by(ds.rdatas, child, found[child, ""])


@pytest.mark.parametrize("later", [f"DNSSEC {ZONE} off force", f"DROP {ZONE} force"])
@on_lone_node
def test_a_zone_that_is_no_longer_signed_comes_back_with_its_last_keys(site, later):
    site.do(f"DNSSEC {ZONE} on")
    before = site.let_pass()
    site.do(f"DNSSEC {ZONE} roll")
    site.let_pass(6)
    latest = site.contents()
    site.do(later)
    site.restore(site.back_up("backup"), before)
    check_signed_like(latest, APEX, site.contents(), site.now_s())
    site.do("SETTINGS quiet false", f"ADD: new.{ZONE} A 192.0.2.9")
    site.let_pass(2)
    check_signed_like(latest, APEX, site.contents(), site.now_s())


@pytest.mark.soak
@on_lone_node
def test_a_large_zone_comes_back_with_its_latest_keys(site):
    site.load(2, *(f"h{number} A 192.0.2.1" for number in range(5001)))
    before, old = site.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} zonemd"), site.contents()
    site.do(f"DNSSEC {ZONE} nsec3", f"ADD: new.{ZONE} A 192.0.2.9")
    latest, serial = site.contents(), site.header().serial
    site.restore(site.back_up("backup"), before)
    nodes = site.contents()
    check_signed_like(latest, APEX, nodes, site.now_s())
    assert entered(nodes) == entered(old) and ZONEMD in nodes[APEX]
    assert is_later(site.header().serial, serial)


@on_lone_node
def test_a_rewound_secondary_zone_that_is_signed_here_is_transferred_again(site):
    primary = site.follow_primary()
    before = site.do(f"DNSSEC {COPY} on")
    primary.serial = 8
    site.do(f"RETRANSFER {COPY}")
    latest, header = site.contents(COPY), site.header(COPY)
    assert primary_serial(header) == 8
    site.restore(site.back_up("backup"), before)
    check_signed_like(latest, parse_name(COPY), site.contents(COPY), site.now_s())
    assert is_later(site.header(COPY).serial, header.serial)
    assert is_later(8, primary_serial(site.header(COPY)))


@on_lone_node
def test_the_history_reaches_back_across_an_earlier_restore(site):
    first, old = site.do(f"DNSSEC {ZONE} on"), site.contents()
    second = site.do(f"ADD: a.{ZONE} A 192.0.2.2")
    site.do(f"ADD: b.{ZONE} A 192.0.2.3")
    site.restore(site.back_up("one"), second)
    site.restore(site.back_up("two"), first)
    assert entered(site.contents()) == entered(old)


@pytest.mark.parametrize("route", [None, f"POST /v1/zones/{CHILD}/restore"])
@on_lone_node
def test_a_zone_that_was_deleted_at_the_restored_revision_returns_as_it_was(site, route):
    site.do(f"DELEGATE {CHILD}", f"ADD: www.{CHILD} A 192.0.2.2")
    parent, child, token = entered(site.contents()), site.contents(CHILD), site.add_operator()
    deleted = site.do(f"DROP {CHILD} force")
    if route:
        assert site.send(token, route)[0] == 200
    else:
        site.do(f"DELEGATE {CHILD}")
    site.restore(site.back_up("backup"), deleted)
    status, text = site.send(token, f"POST /v1/zones/{CHILD}/restore")
    assert status == 200, text
    assert (entered(site.contents()), entered(site.contents(CHILD))) == (parent, entered(child))


@pytest.mark.parametrize("then", ["undelete", "restore again", "restore further back"])
@on_lone_node
def test_a_zone_that_is_deleted_at_the_restored_revision_returns_with_its_last_keys(site, then):
    site.do(f"DNSSEC {ZONE} on")
    signed, token = site.let_pass(), site.add_operator()
    deleted = site.do(f"DROP {ZONE} force")
    site.do(f"UNDO {deleted}", f"DNSSEC {ZONE} roll")
    site.let_pass(6)
    latest, serial = site.contents(), site.header().serial
    site.restore(site.back_up("first"), deleted)
    if then != "undelete":
        site.restore(site.back_up("second"), deleted if then == "restore again" else signed)
    if then != "restore further back":
        status, text = site.send(token, f"POST /v1/zones/{ZONE}/restore")
        assert status == 200, text
    check_signed_like(latest, APEX, site.contents(), site.now_s())
    assert is_later(site.header().serial, serial)


@on_lone_node
def test_a_deletion_that_a_restore_has_discarded_is_not_listed(site):
    token, before = site.add_operator(), site.do("VIEW add office 10.0.0.0/8")
    site.do(f"ZONE add {COPY}", f"ADD: www.{COPY} A 10.0.0.1 view=office", f"DROP {COPY} force")
    site.restore(site.back_up("backup"), before)
    assert json.loads(site.send(token, "GET /v1/deleted-zones")[1])["zones"] == []


@on_lone_node
def test_a_zone_without_keys_can_be_signed_again(site):
    site.do(f"DNSSEC {ZONE} on")
    serial = site.header().serial
    site.restore(site.back_up("backup")._replace(key=None))
    site.do(f"DNSSEC {ZONE} on force", f"ADD: new.{ZONE} A 192.0.2.9")
    site.let_pass(0)
    assert list(find_faults(APEX, site.contents(), site.now_s())) == []
    assert is_later(site.header().serial, serial + 1000)


@pytest.mark.parametrize("is_signed", [False, True])
@pytest.mark.parametrize("options", [{"downtime_s": 2 * DAY_S}, {"serial_gap": GAP_MAX}])
@on_lone_node
def test_no_change_takes_a_restored_serial_back(site, is_signed, options):
    first = site.revision()
    site.do(f"DROP {ZONE} force", f"ADD: www.{ZONE} A 192.0.2.2")
    if is_signed:
        site.do(f"DNSSEC {ZONE} on")
    serials = [site.header().serial]
    site.restore(site.back_up("backup"), **options)
    for change in (
        lambda: None,
        lambda: site.load(1, "www A 192.0.2.3"),
        lambda: site.do(f"ADD: a.{ZONE} A 192.0.2.4"),
        lambda: site.load(4_290_000_000, "www A 192.0.2.5"),
        lambda: site.do(f"REPLACE: {ZONE} SOA ns.example.net. h.{ZONE}. 2 2 2 604800 300"),
        lambda: site.do(f"UNDO {ZONE} {first} force"),
        lambda: (site.do(f"DROP {ZONE} force"), site.load(3, "www A 192.0.2.6")),
    ):
        change()
        assert all(is_later(site.header().serial, each) for each in serials)
        serials.append(site.header().serial)


@pytest.mark.parametrize("way", ["undelete", "as-of", "unverified"])
@on_lone_node
def test_recoveries_keep_a_deleted_zone_ahead_of_its_last_serial(site, way):
    token, before, serial = site.add_operator(), site.revision(), site.header().serial
    site.do(f"DROP {ZONE} force")
    for _ in range(3):
        site.recover(40 * DAY_S)
    if way == "undelete":
        assert site.send(token, f"POST /v1/zones/{ZONE}/restore")[0] == 200
    else:
        files = site.back_up("backup")
        site.restore(files._replace(key=None) if way == "unverified" else files, before)
    assert serial == 1 and is_later(site.header().serial, serial)


@on_lone_node
def test_a_restored_serial_can_be_reset_in_steps(site):
    site.do(f"ADD: a.{ZONE} A 192.0.2.4")
    site.restore(site.back_up("backup"), downtime_s=2 * DAY_S)
    for serial in (4_000_000_000, 5):
        site.load(serial, "www A 192.0.2.3")
        assert site.header().serial == serial


@pytest.mark.parametrize("is_recreated", [False, True])
@on_lone_node
def test_a_deleted_zone_rolls_back_across_a_rollover(site, is_recreated):
    access = site.grant()
    site.do("VIEW add office 10.0.0.0/8", f"ADD: www.{ZONE} A 10.0.0.1 view=office")
    site.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} zonemd")
    before, old = site.let_pass(), site.contents(view="office")
    site.do(f"ADD: a.{ZONE} A 192.0.2.4", f"ADD: b.{ZONE} A 10.0.0.2 view=office")
    site.do(f"DNSSEC {ZONE} roll")
    site.let_pass(6)
    latest, serial, token = site.contents(), site.header().serial, site.add_operator()
    site.do(f"DROP {ZONE} force")
    if is_recreated:
        site.do(f"ZONE add {ZONE}", f"DNSSEC {ZONE} on", f"ADD: c.{ZONE} A 10.0.0.3 view=office")
    status, text = site.send(token, f"POST /v1/zones/{ZONE}/restore?at={before}&force=true")
    assert status == 200, text
    for view in ("", "office"):
        check_signed_like(latest, APEX, site.contents(view=view), site.now_s())
    assert entered(site.contents(view="office")) == entered(old)
    assert is_later(site.header().serial, serial) and site.access_list() == access


@pytest.mark.parametrize("route", [f"/v1/zones/{ZONE}/restore", "/v1/history/{}/undo"])
@on_lone_node
def test_an_operator_brings_back_the_access_list_with_its_zone(site, route):
    access = site.grant()
    token = site.add_operator()
    status, text = site.send(token, f"POST {route.format(site.do(f'DROP {ZONE} force'))}")
    assert (status, site.access_list()) == (200, access), text
    undo = f"POST /v1/history/{json.loads(text)['revision']}/undo?force=true"
    assert site.send(token, undo)[0] == 200 and site.header() is None


@on_lone_node
def test_changes_that_a_restore_has_discarded_do_not_revoke_an_access_list(site):
    access = site.grant()
    token, deleted = site.add_operator(), site.do(f"DROP {ZONE} force")
    site.do(f"UNDO {deleted}")
    site.restore(site.back_up("backup"), deleted)
    status, text = site.send(token, f"POST /v1/zones/{ZONE}/restore")
    assert (status, site.access_list()) == (200, access), text


@on_lone_node
def test_a_revoked_access_list_does_not_come_back(site):
    site.grant()
    first = site.revision()
    site.do(f"UNDO {site.do(f'DROP {ZONE} force')}")
    assert site.send(site.token, f"DELETE {ACCESS}")[0] == 204
    revoked, token = site.revision(), site.add_operator()
    assert site.send(token, f"POST /v1/history/{revoked}/undo")[0] == 403
    site.do(f"DROP {ZONE} force", f"UNDO {ZONE} {first}")
    assert site.access_list() is None


@on_lone_node
def test_a_zone_does_not_get_the_access_list_of_its_successor(site):
    first = site.revision()
    site.do(f"DROP {ZONE} force", f"ZONE add {ZONE}")
    site.grant()
    site.do(f"DROP {ZONE} force", f"UNDO {ZONE} {first}")
    assert site.access_list() is None
