"""A view that lies within another inherits from it."""

import json
from contextlib import closing
from random import Random

import pytest

from dns_node.config.load import parse_settings
from dns_node.config.local_names import entries_for
from dns_node.config.shared_settings import in_force
from dns_node.diagnostics.errors import InputError
from dns_node.features.views.contents import fill_view
from dns_node.store.audit import audit
from dns_node.wire.codes import NOERROR
from dns_node.wire.names import parse_name
from tests.features.backups.places import KEYS, backup_of, place, reading, restore, write_keys
from tests.features.views.test_overlays import WWW, records
from tests.features.views.test_zone_privacy import revision_of
from tests.interfaces.test_updates_in_views import send
from tests.service.overlay_node import APEX, ZONE, OverlayNode
from tests.service.signed_node import DAY_S, SignedNode


class Node(OverlayNode):
    """Its views are the cluster's."""

    def __init__(self, folder, monkeypatch):
        SignedNode.__init__(self, folder, monkeypatch)

    def say(self, line):
        reply = super().say(line)
        with self.store.snapshot() as snapshot:
            self.settings = in_force(self.settings, dict(snapshot.settings()))
        return reply

    def view(self, name):
        return next(each for each in self.settings.views if each.name == name)

    def undo(self):
        self.do(f"UNDO {revision_of(self)} force")


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(Node(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: {WWW} A 192.0.2.1", "VIEW add office 10.0.0.0/8 zone=corp.internal")
        made.do(f"ADD: {WWW} A 10.0.0.7 view=office")
        yield made


@pytest.mark.parametrize(("lines", "outer"), [
    (["VIEW add new 10.2.0.0/16"], "office"),
    (["VIEW add new 10.2.0.0/16 within=none"], None),
    (["VIEW add new 192.168.0.0/16"], None),
    (["VIEW add new 192.168.0.0/16 within=office"], "office"),
    (["VIEW add new device=10.2.0.9"], "office"),
    (["VIEW add new key=dhcp"], None),
    (["VIEW add new 10.2.0.0/16 192.168.0.0/16 force"], None),
    (["VIEW add site 10.2.0.0/16", "VIEW add new 10.2.1.0/24"], "site"),
    (["VIEW add site 10.2.0.0/16", "VIEW add new 10.2.1.0/24 10.3.0.0/24"], "office"),
    (["VIEW add new", "VIEW set new networks add 10.2.0.0/16"], "office"),
    (["VIEW add new", "DEVICE add TV 10.2.0.9 view=new"], "office"),
    (["VIEW add new within=none", "VIEW set new networks add 10.2.0.0/16"], None),
    (["VIEW add new 192.168.0.0/16", "VIEW set new networks add 10.2.0.0/16"], None),
    (['SETTINGS views add {"name":"new","networks":["10.2.0.0/16"]}'], "office"),
    (["BLOCK add games.example device=10.2.0.9 view=new"], "office"),
    (["VIEW add new 10.2.0.0/16", "VIEW set new within none"], None),
    (["VIEW add new 10.2.0.0/16", "VIEW rename office main"], "main"),
    (["VIEW add old 10.2.0.0/16", "VIEW rename old new"], "office"),
    (["VIEW add old 10.2.0.0/16 within=none", "VIEW rename old new"], None),
])  # fmt: skip
def test_a_view_inherits_from_the_view_that_had_its_first_clients(node, lines, outer):
    node.do(*lines)
    assert node.view("new").within == outer
    assert records(node, "new", WWW) == ["10.0.0.7" if outer else "192.0.2.1"]
    assert node.view("new").zones == (("corp.internal.",) if outer else ())


@pytest.mark.parametrize("line", [
    "VIEW add new 10.3.0.0/16 192.168.0.0/16", "VIEW add new 10.3.0.0/16 within=absent",
    "VIEW set office within site", "VIEW set site within site", "VIEW remove office",
    "VIEW add all any within=office",
])  # fmt: skip
def test_a_nesting_that_is_unclear_or_impossible_or_opens_a_zone_changes_nothing(node, line):
    node.do("VIEW add site 10.2.0.0/16", "ADD: db.corp.internal A 10.0.0.5 force")
    before = revision_of(node)
    assert node.say(line).exit_status != 0 and revision_of(node) == before


def test_a_program_that_writes_the_same_list_again_changes_nothing(node):
    views = [
        {"name": "site", "networks": ["10.2.0.0/16"]},
        {"name": "office", "networks": ["10.0.0.0/8"]},
    ]
    node.do(f"SETTINGS views {json.dumps(views)}")
    before = revision_of(node)
    node.do(f"SETTINGS views {json.dumps(views)}")
    assert revision_of(node) == before and records(node, "site", WWW) == ["10.0.0.7"]


@pytest.mark.parametrize("is_whole_list", [False, True])
def test_a_view_moves_outwards_when_the_view_around_it_goes(node, is_whole_list):
    node.do("VIEW add site 10.2.0.0/16", "VIEW add room 10.2.3.0/24")
    kept = [{"name": n, "networks": node.view(n).networks} for n in ("room", "office")]
    node.do(f"SETTINGS views {json.dumps(kept)}" if is_whole_list else "VIEW remove site force")
    assert node.view("room").within == "office" and records(node, "room", WWW) == ["10.0.0.7"]


def test_removing_a_view_does_not_give_its_clients_private_zones_unless_forced(node):
    node.do("ADD: db.corp.internal A 10.0.0.9", "VIEW add site 10.2.0.0/16", "VIEW remove site")
    node.do("VIEW add guests 10.9.0.0/16 within=none")
    assert node.refuses("VIEW remove guests")
    node.do("VIEW remove guests force")


@pytest.mark.parametrize("networks", ["any", "0.0.0.0/1 128.0.0.0/1"])
def test_a_view_for_all_addresses_gets_a_private_zone_only_by_force(node, networks):
    node.do("ADD: db.corp.internal A 10.0.0.9")
    assert node.refuses(f"VIEW add all {networks} zone=corp.internal within=none")
    node.do(f"VIEW add all {networks} zone=corp.internal within=none force")


def test_undo_brings_a_removed_view_back_as_it_was(node):
    node.do("VIEW add guests 10.9.0.0/16 within=none", "VIEW remove guests")
    node.undo()
    assert node.view("guests").within is None


def test_a_configuration_file_can_not_nest_views():
    views = [{"name": "a", "networks": ["::1"], "within": "b"}, {"name": "b", "networks": ["any"]}]
    with pytest.raises(InputError) as error:
        parse_settings({"views": views}, may_lack_nodes=True)
    assert [each.where for each in error.value.problems] == ["views.0.within"]


def test_settings_follow_the_outer_view_unless_the_inner_one_says_otherwise(node):
    node.do(
        "VIEW add site 10.2.0.0/16", "VIEW set office recursion true",
        "VIEW set office upstreams 192.0.2.53", "ROUTE add lan 10.0.0.53 view=office",
        "BLOCK add a.example b.example view=office", "ALLOW add c.example view=office",
        "SERVICE add tiktok view=office", "BLOCKING pause 1h view=office",
        "LOCAL add nas.home A 10.0.0.2 view=office", "LOCAL add tv.home A 10.0.0.3 view=office",
    )  # fmt: skip
    office, site = node.view("office"), node.view("site")
    assert (site.upstreams, site.routes, site.recursion) == (office.upstreams, office.routes, True)
    assert site.blocked_services == ("tiktok",) and site.paused_until is None
    assert node.say("BLOCK remove a.example view=site").exit_status == 1
    node.do(
        "ALLOW add a.example view=site", "BLOCK add c.example view=site",
        "SERVICE remove tiktok view=site", "ROUTE add home 10.2.0.53 view=site",
        "LOCAL add tv.home A 10.2.0.3 view=site",
    )  # fmt: skip
    site = node.view("site")
    assert (site.blocked_names, site.allowed_names) == (("b.example", "c.example"), ("a.example",))
    assert not site.blocked_services and len(site.routes) == 2 and node.view("office") == office
    local = entries_for(node.settings.local_names, node.settings.views, "site")
    assert sorted(each.value for each in local) == ["10.0.0.2", "10.2.0.3"]


def test_a_loaded_file_is_what_the_inner_view_serves(node):
    node.do("VIEW add site 10.2.0.0/16", f"ADD: secret.{ZONE} A 10.0.0.8 view=office")
    with node.store.snapshot() as snapshot:
        edits = fill_view(snapshot, APEX, "site", node.seen(""))
    node.ask(edits, is_forced=True)
    assert records(node, "site", WWW) == ["192.0.2.1"] and not records(
        node, "site", f"secret.{ZONE}"
    )


def test_an_update_from_the_inner_view_is_about_the_inherited_records(node):
    node.do("VIEW add site 10.2.0.0/16")
    changes = ("present", "www", "A", "10.0.0.7"), ("add", "www", 60, "A", "10.2.0.7")
    assert send(node, "site", *changes) == NOERROR
    assert records(node, "site", WWW) == ["10.0.0.7", "10.2.0.7"]
    assert records(node, "office", WWW) == ["10.0.0.7"]


def test_updates_of_a_shared_private_zone_reach_all_its_views(node):
    node.do(f"VIEW set office zones add {ZONE}", f"VIEW add lab 192.168.0.0/16 zone={ZONE}")
    leases = ("add", "pc", 60, "A", "10.0.0.9"), ("replace", "www", 60, "A", "10.0.0.8")
    assert send(node, "office", *leases) == NOERROR
    assert (
        records(node, "lab", f"pc.{ZONE}") == records(node, "office", f"pc.{ZONE}") == ["10.0.0.9"]
    )
    assert records(node, "office", WWW) + records(node, "lab", WWW) == ["10.0.0.8", "192.0.2.1"]


@pytest.mark.parametrize("order", ["off", "on"])
def test_a_backup_without_its_key_brings_inherited_records_back(node, tmp_path, order):
    node.say(f"DNSSEC {ZONE} {order}")
    node.do("VIEW add site 10.2.0.0/16")
    wanted = node.seen("site")[parse_name(WWW)]
    node.close()
    write_keys(tmp_path, KEYS)
    restore(
        backup_of(tmp_path, tmp_path / "backup"),
        place(tmp_path / "new"),
        None,
        None,
        is_forced=True,
    )
    with reading(tmp_path / "new") as snapshot:
        overlay = snapshot.zone(APEX).overlay("site")
        assert snapshot.node(overlay.published_id, parse_name(WWW)) == wanted


HOSTS, INNER = [f"{each}.{ZONE}" for each in ("www", "a", "b.c")], ("site", "room")


def random_step(rng, within, entered):
    """Return a line, and the nesting and the entered addresses after it. None hides a name."""
    view, host = rng.choice(["", "office", "office", *INNER]), rng.choice(HOSTS)
    option, address = f"view={view}" * bool(view), f"10.0.0.{rng.randrange(3)}"
    kind = rng.choice(["replace", "replace", "remove", "hide", "nest"])
    if kind == "nest":
        view, outer = rng.choice([("site", "office"), ("site", ""), ("room", "site"), ("room", "")])
        return f"VIEW set {view} within {outer or 'none'}", within | {view: outer}, entered
    if kind == "replace":
        return f"REPLACE: {host} A {address} {option}", within, entered | {(view, host): address}
    if kind == "hide" and view:
        return f"HIDE {host} A {option}", within, entered | {(view, host): None}
    rest = {key: value for key, value in entered.items() if key != (view, host)}
    return f"REMOVE: {host} A {option}", within, rest


def expected(within, entered, view, host):
    while view and (view, host) not in entered:
        view = within.get(view, "")
    return list(filter(None, [entered.get((view, host))]))


@pytest.mark.parametrize("order", [
    "off", pytest.param("on", marks=pytest.mark.needs("dnssec-verify")),
    pytest.param("on nsec3", marks=pytest.mark.needs("dnssec-verify")),
])  # fmt: skip
def test_each_view_gets_the_closest_records_after_any_changes_and_their_undoing(node, order):
    for word in order.split() if order != "off" else ():
        node.do(f"DNSSEC {ZONE} {word}")
    node.do("VIEW add site 10.2.0.0/16", "VIEW add room 10.2.1.0/24")
    state = (
        {"site": "office", "room": "site"},
        {("", WWW): "192.0.2.1", ("office", WWW): "10.0.0.7"},
    )
    rng = Random(order)
    for number in range(60):
        line, *after = random_step(rng, *state)
        revision = revision_of(node)
        node.do(line)
        if revision_of(node) != revision and rng.randrange(4) == 0:
            node.undo()
        else:
            state = after
        for view in "", "office", *INNER:
            for host in HOSTS:
                assert records(node, view, host) == expected(*state, view, host), (line, view, host)
        if order != "off" and number % 12 == 11:
            node.wait(DAY_S // 2)
            for node.shown in INNER:
                node.verify(ZONE, ["dnssec-verify"])
    with node.store.snapshot() as snapshot:
        assert audit(snapshot) == []
