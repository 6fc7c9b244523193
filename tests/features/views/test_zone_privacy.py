"""A zone stays private until somebody publishes it."""

from contextlib import closing

import pytest

from dns_node.features.transfers.processes.current_views import views_in_force
from dns_node.features.views.privacy import PrivacyRecorder
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import NS, SOA
from tests.features.backups.places import KEYS, backup_of, place, reading, restore, write_keys
from tests.interfaces.http.conftest import Client
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode

CORP, DEV, HR = "corp.internal", "dev.corp.internal", "hr.corp.internal"
OFFICE = {"name": "office", "networks": ["10.0.0.0/8"], "zones": [CORP]}
EVERYBODY = ["", "office", "lab"]


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(SignedNode(tmp_path, monkeypatch)) as made:
        made.bare_settings = made.settings
        made.do(f"VIEW add office 10.0.0.0/8 zone={CORP}", "VIEW add lab 192.168.0.0/16")
        create(made, CORP)
        yield made


def create(node, zone):
    apex, server = parse_name(zone), parse_name("ns.example.net")
    soa = RRset(SOA, 60, (server + server + bytes(20),))
    node.load(zone, {apex: {SOA: soa, NS: RRset(NS, 60, (server,))}}, "new")


def revision_of(node):
    with node.store.snapshot() as snapshot:
        return snapshot.revision()


def audience(node, zone):
    """Return the views that get *zone* from a node whose file has no views; '' is the public."""
    with node.store.snapshot() as snapshot:
        return audience_in(snapshot, node.bare_settings, zone)


def audience_in(snapshot, settings, zone):
    views, apex = views_in_force(snapshot, settings), parse_name(zone)
    assert snapshot.zone(apex)
    return [name for name in EVERYBODY if views.zones_for(snapshot, name).zone(apex)]


@pytest.mark.parametrize("line", [
    f"VIEW set office zones remove {CORP}", "VIEW remove office", "VIEW remove office force",
    "SETTINGS views default force",
])  # fmt: skip
def test_a_zone_that_no_view_lists_is_served_to_nobody(node, line):
    create(node, DEV)
    client = Client(node, "allow all")
    assert CORP in str(node.do(line))
    assert audience(node, CORP) == audience(node, DEV) == []
    assert client.ask("GET", f"/v1/zones/{CORP}")[1]["private_to"] == []
    node.do(f"UNDO {revision_of(node)}")
    assert audience(node, CORP) == audience(node, DEV) == ["office"]


@pytest.mark.parametrize("last", [f"ADD: db.{CORP} A 10.0.0.5 force", "UNDO {}"])
def test_a_zone_that_comes_back_is_private_although_no_view_lists_it(node, last):
    node.do(f"DROP {CORP}")
    dropped = revision_of(node)
    node.do("VIEW remove office", last.format(dropped))
    assert audience(node, CORP) == []


def test_a_name_that_never_had_a_zone_is_free_once_no_view_lists_it(node):
    node.do("VIEW set lab zones add typo.example", "VIEW set lab zones remove typo.example")
    create(node, "typo.example")
    assert audience(node, "typo.example") == EVERYBODY


def test_a_new_zone_follows_the_closest_private_zone_until_a_view_lists_it(node):
    node.do(f"VIEW set lab zones add {HR}")
    for zone in DEV, f"a.{DEV}", f"a.{HR}":
        create(node, zone)
    assert audience(node, f"a.{DEV}") == ["office"] and audience(node, f"a.{HR}") == ["lab"]
    node.do(f"VIEW set lab zones add {CORP}")
    assert audience(node, DEV) == ["office", "lab"]
    node.do(f"VIEW set lab zones add {DEV}", f"VIEW set lab zones remove {HR}")
    assert audience(node, DEV) == audience(node, f"a.{DEV}") == ["lab"]
    assert audience(node, f"a.{HR}") == []


def test_a_delegated_part_of_a_private_zone_is_private_and_can_be_merged_again(node):
    node.do(f"ADD: git.{DEV} A 10.0.0.6", f"DELEGATE {DEV}")
    assert audience(node, DEV) == ["office"]
    node.do(f"UNDO {revision_of(node)}", f"ADD: ci.{DEV} A 10.0.0.7")
    assert parse_name(f"ci.{DEV}") in node.nodes(CORP)


def test_publishing_opens_only_the_zone_that_it_names_and_can_be_undone(node):
    create(node, DEV)
    node.do(f"ZONE publish {CORP}")
    assert audience(node, CORP) == EVERYBODY and audience(node, DEV) == ["office"]
    node.do(f"UNDO {revision_of(node)}")
    assert audience(node, CORP) == audience(node, DEV) == ["office"]


def test_a_published_child_stays_public_and_so_do_new_zones_below_it(node):
    create(node, DEV)
    node.do(f"ZONE publish {DEV}", f"DROP {DEV}")
    node.do(f"UNDO {revision_of(node)}")
    create(node, f"a.{DEV}")
    assert audience(node, DEV) == audience(node, f"a.{DEV}") == EVERYBODY
    assert audience(node, CORP) == ["office"]


def test_undo_of_a_listing_publishes_the_zone_only_by_force(node):
    create(node, "shop.example")
    node.do("VIEW set office zones add shop.example")
    line = f"UNDO {revision_of(node)}"
    assert node.say(line).exit_status == 1 and audience(node, "shop.example") == ["office"]
    node.do(f"{line} force")
    assert audience(node, "shop.example") == EVERYBODY


def test_an_account_for_the_zone_can_not_publish_it(node):
    client = Client(node, f"allow read, update, apex, create, drop on {CORP}")
    assert client.ask("DELETE", f"/v1/zones/{CORP}/privacy")[0] == 403


def test_a_private_root_zone_makes_no_other_zone_private(node):
    node.do("VIEW set lab zones add .")
    create(node, "shop.example")
    assert audience(node, "shop.example") == EVERYBODY


@pytest.fixture
def filed(tmp_path, monkeypatch):
    """A node whose file has the view; its `bare_settings` are those of a node that joins."""
    (tmp_path / "bare").mkdir()
    with closing(SignedNode(tmp_path / "bare", monkeypatch)) as bare:
        settings = bare.settings
    views = [OFFICE | {"zones": [CORP, "later.example"]}]
    with closing(SignedNode(tmp_path, monkeypatch, views=views)) as made:
        made.bare_settings = settings
        yield made


def test_the_zones_of_one_file_are_private_on_all_nodes_from_their_creation(filed):
    create(filed, DEV)
    create(filed, CORP)
    assert audience(filed, CORP) == audience(filed, DEV) == []
    with filed.store.snapshot() as snapshot:
        assert audience_in(snapshot, filed.settings, DEV) == ["office"]


def test_a_zone_that_one_file_lists_is_private_when_another_node_creates_it(filed):
    run_tasks(filed, PrivacyRecorder(filed))
    filed.settings = filed.bare_settings
    create(filed, "later.example")
    assert audience(filed, "later.example") == []


def test_a_zone_is_published_only_after_it_has_left_the_file(filed):
    create(filed, CORP)
    assert filed.say(f"ZONE publish {CORP}").exit_status == 1
    filed.settings = filed.bare_settings
    assert audience(filed, CORP) == []
    filed.do(f"ZONE publish {CORP}")
    assert audience(filed, CORP) == EVERYBODY


@pytest.mark.parametrize("keys", [KEYS, None])
def test_a_restored_backup_keeps_the_zones_private(filed, tmp_path, keys):
    create(filed, CORP)
    create(filed, DEV)
    filed.close()
    write_keys(tmp_path, KEYS)
    restore(backup_of(tmp_path, tmp_path / "backup"), place(tmp_path / "new"), None, keys=keys)
    with reading(tmp_path / "new") as snapshot:
        for zone in CORP, DEV:
            assert audience_in(snapshot, filed.bare_settings, zone) == []
            assert audience_in(snapshot, filed.settings, zone) == ["office"]


def test_an_edit_of_a_zone_that_no_client_gets_has_a_warning(node):
    create(node, "shop.example")
    for order, warnings in ("unpublish", 1), ("publish", 0):
        node.do(f"ZONE {order} shop.example")
        reply = str(node.say(f"ADD: {order}.shop.example A 192.0.2.1").lines)
        assert reply.count("warning") == warnings


def test_an_unpublished_zone_is_private_until_an_undo_is_forced(node):
    create(node, DEV)
    create(node, "shop.example")
    node.do(f"ZONE publish {DEV}", f"ZONE unpublish {DEV}", "ZONE unpublish shop.example")
    assert (audience(node, DEV), audience(node, "shop.example")) == (["office"], [])
    line = f"UNDO {revision_of(node)}"
    assert node.say(line).exit_status == 1 and audience(node, "shop.example") == []
    node.do(f"{line} force")
    assert audience(node, "shop.example") == EVERYBODY


def test_an_undo_leaves_a_zone_private_that_a_view_has_listed_since(node):
    create(node, "shop.example")
    node.do("ZONE unpublish shop.example")
    revision = revision_of(node)
    node.do("VIEW set lab zones add shop.example", f"UNDO {revision} force")
    assert audience(node, "shop.example") == ["lab"]
    with node.store.snapshot() as snapshot:
        assert parse_name("shop.example") in snapshot.privacy().own


@pytest.mark.parametrize("has_views", [True, False])
def test_a_copy_of_the_settings_keeps_the_zones_private(node, tmp_path, monkeypatch, has_views):
    zones = CORP, DEV, HR
    for zone in DEV, HR:
        create(node, zone)
    node.do(f"VIEW set lab zones add {HR}", f"VIEW set lab zones remove {HR}")
    script = [line for line in node.say("SETTINGS").lines if not line.startswith("#")]
    (tmp_path / "other").mkdir()
    with closing(SignedNode(tmp_path / "other", monkeypatch)) as other:
        other.bare_settings = other.settings
        for zone in zones:
            create(other, zone)
        other.do(*(line for line in script if has_views or not line.startswith("SETTINGS views")))
        office = ["office"] * has_views
        assert [audience(other, zone) for zone in zones] == [office, office, []]
