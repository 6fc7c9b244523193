"""Which zones the settings and the catalogs make secondary zones, and what happens to the rest."""

import asyncio
import json
from dataclasses import replace

import pytest

from dns_node.cluster.operations.members import Trim
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.secondary_section import secondaries
from dns_node.config.typed_values import ParseContext
from dns_node.dns.zone.node_row import rows_digest
from dns_node.dns.zone.owner import RELEASED, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.secondary_entries import entries_of
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.secondary_zone_list import SecondaryZoneReconciler
from dns_node.features.transfers.unlisted_zones import OtherLists
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherServer
from dns_node.integrations.importing.secondaries import ENTRIES_MAX, list_secondaries
from dns_node.transfers.catalog import COO, VERSION, VERSION_2, ZONES
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import make_rrset
from dns_node.wire.rrtypes import PTR, TXT
from dns_node.wire.soa import with_serial
from tests.cluster.operations.test_zone_files import whole, zone_file
from tests.features.transfers.test_secondary_zone_changes import BASE
from tests.integrations.test_refused_changes import remedies, run
from tests.interfaces.fake_node import FakeNode
from tests.work import count_calls

APEX = parse_name("example.com.")
CATALOG, OTHER = parse_name("catalog.invalid."), parse_name("other.invalid.")
(_, SOA_RRSET), (_, NS_RRSET) = BASE


def zone(number):
    return parse_name(f"z{number}.example.")


def member(number, label=None, catalog=CATALOG):
    label = label or b"m%d" % number
    return bytes([len(label)]) + label + ZONES + catalog, make_rrset(PTR, 0, [zone(number)])


def entry(name, address="192.0.2.1", **more):
    return {"zone": name, "primaries": [address], **more}


def address_of(source):
    (primary,) = source.entry.primaries
    return primary.host


CATALOG_ENTRY = entry("catalog.invalid", catalog=True)


class Site:
    """A node whose transfers the test makes."""

    def __init__(self, folder):
        self.node, self._serial = FakeNode(folder), 0
        self.others = OtherLists()
        self.restart()

    def restart(self):
        self.writer = SecondaryZoneWriter(self.node)
        self.lists = SecondaryZoneReconciler(self.node, self.writer, self._ask)

    async def _ask(self):
        return self.others

    def suspended(self):
        with self.node.store.snapshot() as snapshot:
            return {apex for apex, header in snapshot.zones() if header.is_suspended}

    def configure(self, entries=None, percent=50):
        settings = self.node.settings
        if entries is not None:
            read = secondaries().read(json.loads(json.dumps(entries)), "", ParseContext("/"))
            transfers = replace(settings.transfers, secondaries=read)
            settings = replace(settings, transfers=transfers, given=("transfers.secondaries",))
        limits = replace(settings.limits, mass_delete_percent=percent)
        self.node.settings = replace(settings, limits=limits)

    def transfer(self, apex, adds=(), removes=(), mode="follow", owner=Secondary()):  # noqa: B008
        self._serial += 1
        adds = (apex, with_serial(SOA_RRSET, self._serial)), (apex, NS_RRSET), *adds
        key = SourceKey("", compose_owner(owner), apex)
        change = Import(key, mode, adds, tuple(removes), b"", True)
        assert asyncio.run(self.node.apply(change)).changed

    def copy_catalog(self, members, apex=CATALOG):
        version = VERSION + apex, make_rrset(TXT, 0, [VERSION_2])
        self.transfer(apex, [version, *members], mode="copy")

    def follow(self, count):
        """Follow a catalog, and copy its *count* members."""
        self.configure([CATALOG_ENTRY])
        self.copy_catalog(map(member, range(count)))
        for apex, listed in self.look().items():
            if apex != CATALOG:
                self.transfer(apex, mode="copy", owner=listed.owner)
        self.look()

    def settle(self, *, is_leading=True):
        async def look():
            while await self.lists.look(is_leading=is_leading):
                pass

        asyncio.run(look())

    def look(self, **options):
        """Let the node finish its work, and return the listed zones."""
        self.settle(**options)
        entries, awaited = entries_of(self.node.settings), self.lists.awaited
        with self.node.store.snapshot() as snapshot:
            apexes = *entries.apexes(snapshot), *awaited, *dict(snapshot.zones())
            sources = {apex: entries.source(snapshot, apex, awaited.get(apex)) for apex in apexes}
        return {apex: source for apex, source in sources.items() if source}

    def stored(self):
        with self.node.store.snapshot() as snapshot:
            return {apex: header.origin for apex, header in snapshot.zones() if apex != CATALOG}


@pytest.fixture
def site(tmp_path):
    made = Site(tmp_path)
    yield made
    made.node.close()


@pytest.mark.parametrize("origin", [compose_owner(Secondary()), "/secondary/example.com.zone"])
def test_only_a_secondary_zone_is_suspended_without_an_entry(site, origin):
    is_copy = origin == compose_owner(Secondary())
    key = SourceKey("" if is_copy else "0", origin, APEX)
    change = whole(zone_file(9, "www A 192.0.2.1"), "copy" if is_copy else "new", key)
    asyncio.run(site.node.apply(change))
    assert not site.look(is_leading=False) and not site.suspended()
    assert not site.look()
    assert site.stored() == {APEX: origin} and bool(site.suspended()) == is_copy


def test_an_entry_that_returns_resumes_its_zones_unless_a_person_has_suspended_them(site):
    site.follow(4)
    run(site.node, "ZONE suspend z0.example")
    site.configure([])
    assert not site.look() and site.suspended() == set(map(zone, range(4)))
    run(site.node, "ZONE suspend z1.example")
    site.configure([CATALOG_ENTRY])
    site.look(is_leading=False)
    site.look()
    assert site.suspended() == {zone(0), zone(1)}


def test_a_zone_stays_while_an_absent_voter_may_list_it_unless_its_entry_was_seen_to_go(site):
    site.others = OtherLists(is_complete=False)
    site.configure([entry("z0.example")])
    site.transfer(zone(0), mode="copy")
    site.transfer(zone(1), mode="copy")
    site.look()
    site.configure([])
    site.look()
    assert site.suspended() == {zone(0)}


def test_an_unlisted_zone_can_be_deleted_or_resumed_as_a_zone_of_the_cluster(site):
    site.follow(2)
    site.configure([])
    site.look()
    run(site.node, "ZONE remove z0.example", "ZONE resume z1.example", "ADD: z1.example TXT x")
    site.look()
    assert site.stored() == {zone(1): compose_owner(RELEASED)} and not site.suspended()
    run(site.node, f"UNDO {site.node.store.shared_snapshot().revision() - 2}")
    site.look()
    assert zone(0) in site.stored() and site.suspended() == {zone(0)}


def test_the_promotion_of_a_catalog_covers_all_its_members(site):
    site.follow(120)
    site.node.settings = replace(site.node.settings, given=())
    run(site.node, "ZONE add-secondary catalog.invalid 192.0.2.1 catalog")
    before = site.stored()
    run(site.node, "ZONE primaries catalog.invalid none dry-run")
    assert site.stored() == before
    run(site.node, "ZONE primaries catalog.invalid none")
    assert "catalog.invalid" not in run(site.node, "SETTINGS transfers.secondaries")
    site.configure([])
    assert not site.look() and not site.suspended()
    assert site.stored() == dict.fromkeys(before, compose_owner(RELEASED))


def test_an_approval_releases_the_removal_of_one_catalog(site):
    site.follow(4)
    site.configure([CATALOG_ENTRY, entry("other.invalid", catalog=True)])
    others = [member(n, catalog=OTHER) for n in range(4, 8)]
    site.copy_catalog(others, OTHER)
    for n in range(4, 8):
        site.transfer(zone(n), mode="copy", owner=site.look()[zone(n)].owner)
    site.transfer(CATALOG, [], map(member, range(4)))
    site.transfer(OTHER, [], others)
    site.look()
    run(site.node, min(remedies(site.node, site.lists.problems)))
    site.look()
    assert site.stored().keys() == {OTHER, *map(zone, range(4, 8))}
    assert len(site.lists.problems) == 1


def test_the_zones_in_a_catalog_of_the_cluster_itself_are_copied(site):
    zones = [
        ConfiguredZone(parse_name(f"c{n}.example."), "", primaries=(OtherServer("192.0.2.1"),))
        for n in range(ENTRIES_MAX + 1)
    ]
    entries, (catalog,) = list_secondaries(zones)
    assert len(entries) == 1
    site.configure(entries)
    rows = tuple((owner, rrset) for owner, each in catalog.nodes.items() for rrset in each.values())
    key = SourceKey("0", "/catalog", catalog.origin)
    asyncio.run(site.node.apply(Import(key, "new", rows, (), rows_digest(catalog.nodes))))
    assert site.look().keys() == {each.apex for each in zones}
    assert set(map(address_of, site.look().values())) == {"192.0.2.1"}
    assert not site.lists.problems


@pytest.mark.parametrize("way", ["difference", "whole", "while stopped", "without history"])
def test_members_come_and_go_with_their_entries(site, way):
    site.follow(4)
    if way == "whole":
        site.copy_catalog(map(member, range(1, 5)))
    else:
        site.transfer(CATALOG, [member(4)], [member(0)])
    if way == "while stopped":
        site.restart()
    if way == "without history":
        site.transfer(CATALOG)
        site.transfer(CATALOG)
        with site.node.store.snapshot() as snapshot:
            trim = Trim(snapshot.revision(), (), ())
        asyncio.run(site.node.apply(trim))
    assert site.look().keys() == {CATALOG, *map(zone, range(1, 5))}
    assert site.stored().keys() == set(map(zone, range(1, 4)))


def test_a_member_that_was_never_copied_leaves_the_list_while_the_node_is_stopped(site):
    site.configure([CATALOG_ENTRY])
    site.copy_catalog([member(0)])
    site.look()
    site.transfer(CATALOG, [], [member(0)])
    site.restart()
    assert site.look().keys() == {CATALOG}


@pytest.mark.parametrize("is_relabelled", [False, True])
def test_most_members_do_not_go_at_once_even_if_more_are_new(site, is_relabelled):
    site.follow(250)
    before = site.stored()
    new = [member(n if is_relabelled else n + 1000, b"new%d" % n) for n in range(600)]
    site.transfer(
        CATALOG, new, map(member, range(150)) if not is_relabelled else map(member, range(250))
    )
    listed = site.look()
    assert site.stored() == before and site.lists.problems
    assert {a: compose_owner(listed[a].owner) for a in before} == before, "they are still refreshed"
    site.configure(percent=100)
    listed = site.look()
    assert len(site.stored()) == (0 if is_relabelled else 100) and not site.lists.problems
    assert (zone(0) in listed) == is_relabelled


def test_no_member_is_removed_while_the_cluster_is_quiet_or_by_a_follower(site):
    site.follow(4)
    site.transfer(CATALOG, [], [member(0)])
    assert zone(0) in site.look(is_leading=False)
    site.node.quiet_reason = lambda: "it was restored"
    assert zone(0) in site.look() and zone(0) in site.stored() and not site.lists.problems
    site.node.quiet_reason = lambda: ""
    assert zone(0) not in site.look() and zone(0) not in site.stored()


@pytest.mark.parametrize(
    "fault",
    [member(1, b"twice"), (member(9)[0], make_rrset(PTR, 0, [zone(8), zone(9)]))],
    ids=["a zone twice", "two zones in one"],
)
def test_rfc9432_5_1_changes_take_effect_only_when_the_catalog_is_repaired(site, fault):
    site.follow(4)
    before = site.look()
    site.transfer(CATALOG, [fault, member(4)], [member(0)])
    assert site.look() == before and site.lists.problems
    site.transfer(CATALOG, [], [fault])
    assert site.look().keys() == {CATALOG, *map(zone, range(1, 5))} and not site.lists.problems


def test_rfc9432_4_3_1_a_later_coo_property_hands_a_member_over(site):
    site.follow(4)
    site.configure([CATALOG_ENTRY, entry("other.invalid", "192.0.2.2", catalog=True)])
    site.copy_catalog([member(0, catalog=OTHER)], OTHER)
    assert site.look()[zone(0)].owner.catalog == CATALOG
    site.transfer(CATALOG, [(COO + member(0)[0], make_rrset(PTR, 0, [OTHER]))])
    assert address_of(site.look()[zone(0)]) == "192.0.2.2"
    assert site.stored()[zone(0)] == compose_owner(Secondary(OTHER, b"m0"))


def test_all_members_follow_the_entry_of_their_catalog(site):
    site.follow(4)
    site.transfer(CATALOG, [member(4)])
    site.look()
    site.configure([entry("catalog.invalid", "192.0.2.2", catalog=True)])
    assert set(map(address_of, site.look().values())) == {"192.0.2.2"}


@pytest.mark.parametrize("change", ["new member", "removed member", "new entry"])
def test_a_change_costs_the_same_with_ten_times_the_zones(tmp_path, change):
    def cost(count):
        (folder := tmp_path / str(count)).mkdir()
        site = Site(folder)
        site.follow(count)
        if change == "new entry":
            site.configure([CATALOG_ENTRY, entry("single.example")])
        elif change == "new member":
            site.transfer(CATALOG, [member(count)])
        else:
            site.transfer(CATALOG, [], [member(0)])
        calls = count_calls(site.settle)
        assert len(site.look()) == count + (0 if change == "removed member" else 2)
        site.node.close()
        return calls

    assert cost(30) * 1.2 >= cost(300)


def test_rfc9432_4_3_1_a_coo_property_counts_when_a_catalog_is_read_whole(site):
    site.configure([CATALOG_ENTRY, entry("other.invalid", catalog=True)])
    site.copy_catalog([member(0), (COO + member(0)[0], make_rrset(PTR, 0, [OTHER])), member(1)])
    site.copy_catalog([member(0, catalog=OTHER), member(1, catalog=OTHER)], OTHER)
    listed = site.look()
    assert [listed[zone(number)].owner.catalog for number in (0, 1)] == [OTHER, CATALOG]
