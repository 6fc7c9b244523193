"""Views and pools of a zone: what is edited, and what is published of it, signed or not."""

import tempfile
from contextlib import closing
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.members.local_keys import write_keys
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.records import Remove
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.dnssec.signing import keyless_signer
from dns_node.dns.zone.differences import merge
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.service.keys.zone_keys import own_rrsets
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import BringBack, Edits, Undo
from dns_node.service.signing.zone_signing import find_keys, kind_of
from dns_node.store.audit import audit
from dns_node.store.garbage import delete_garbage
from dns_node.store.rewind import rewind
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import parse_type, rdata_text
from dns_node.wire.rrtypes import ANY, NS, SOA, A
from tests.cluster.operations.commands import add, remove, replace
from tests.features.backups.places import KEYS, backup_of, place, reading, restore
from tests.service.overlay_node import APEX, ZONE, OverlayNode, put_pool
from tests.service.signed_node import DAY_S, VERIFIERS

WWW = f"www.{ZONE}"


@pytest.fixture
def node(tmp_path, monkeypatch):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(add(f"{WWW} A 192.0.2.1"), add(f"{WWW} TXT public"), add(f"m.{ZONE} A 192.0.2.2"))
        yield made


def office(edit, **more):
    return InView("office", edit, **more)


def hide(name, rrtype=ANY, view="office"):
    return Hide(view, parse_name(name), rrtype)


def records(node, view, name, rrtype="A"):
    number = parse_type(rrtype)
    rrset = node.seen(view).get(parse_name(name), {}).get(number)
    return [rdata_text(number, each) for each in rrset.rdatas] if rrset else []


def test_own_records_of_a_view_take_the_place_of_their_type_only(node):
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    assert records(node, "office", WWW) == ["10.0.0.7"]
    assert records(node, "office", WWW, "TXT") == ['"public"']
    assert records(node, "", WWW) == records(node, "lab", WWW) == ["192.0.2.1"]


def test_own_records_get_the_ttl_of_those_that_they_replace(node):
    node.make(add(f"{WWW} A 192.0.2.1", 300), office(add(f"{WWW} A 10.0.0.7")))
    assert node.seen("office")[parse_name(WWW)][A].ttl_s == 300


def test_the_first_ds_waits_for_the_longest_ttl_of_any_view(node):
    node.make(office(add(f"{WWW} A 10.0.0.7", DAY_S)))
    node.do(f"DNSSEC {ZONE} on")
    node.wait(DAY_S // 2)
    assert not node.rdatas(ZONE, "CDS")
    node.wait(DAY_S)
    assert node.rdatas(ZONE, "CDS")


def test_a_change_of_the_base_zone_reaches_the_views_in_the_same_revision(node):
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    node.make(replace(f"{WWW} TXT other"))
    assert records(node, "office", WWW, "TXT") == ['"other"']


def test_the_base_zone_shows_again_when_the_last_own_record_goes(node):
    node.make(office(add(f"{WWW} A 10.0.0.7")), hide(f"m.{ZONE}"))
    node.make(office(remove(f"{WWW} A 10.0.0.7")), office(Remove(parse_name(f"m.{ZONE}"), ANY)))
    assert node.seen("office") == node.seen("")
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(APEX).overlays == ()


def test_a_hidden_name_stays_hidden_when_the_base_zone_adds_to_it(node):
    node.make(hide(WWW))
    node.make(add(f"{WWW} AAAA 2001:db8::1"))
    assert parse_name(WWW) not in node.seen("office")


def test_an_alias_in_the_base_zone_gives_way_to_own_records(node):
    node.make(office(add(f"new.{ZONE} A 10.0.0.7")))
    node.make(add(f"new.{ZONE} CNAME {WWW}."))
    assert set(node.seen("office")[parse_name(f"new.{ZONE}")]) == {A}


def test_edits_as_seen_begin_with_what_the_clients_get(node):
    node.make(office(add(f"{WWW} A 10.0.0.7"), is_as_seen=True))
    node.make(office(remove(f"m.{ZONE} A 192.0.2.2"), is_as_seen=True))
    assert records(node, "office", WWW) == ["10.0.0.7", "192.0.2.1"]
    assert parse_name(f"m.{ZONE}") not in node.seen("office")


def test_a_change_in_a_view_raises_the_serial_that_all_share(node):
    before = node.seen("")[APEX][SOA]
    node.make(office(add(f"{ZONE} TXT inside")))
    assert before != node.seen("")[APEX][SOA] == node.seen("office")[APEX][SOA]


@pytest.mark.parametrize(
    "operation",
    [
        InView("nowhere", add(f"{WWW} A 10.0.0.7")),
        office(add("www.example.net A 10.0.0.7")),
        office(add(f"{ZONE} CNAME {WWW}.")),
        office(add(f"{ZONE} SOA a. b. 1 2 3 4 5")),
        office(add(f"{ZONE} DNAME example.net.")),
        office(remove(f"{ZONE} NS"), is_as_seen=True),
        hide(ZONE, NS),
    ],
)
def test_what_a_view_could_not_serve_is_refused(node, operation):
    assert isinstance(node.ask(Edits((operation,))), Refused)
    assert node.edited("office") == {}


def test_a_zone_that_was_signed_elsewhere_has_no_views(node, tmp_path, monkeypatch):
    (tmp_path / "other").mkdir()
    with closing(OverlayNode(tmp_path / "other", monkeypatch)) as other:
        other.do(f"ADD: {WWW} A 192.0.2.1", f"DNSSEC {ZONE} on", f"ADD: {WWW} A 192.0.2.2")
        signed = other.nodes(ZONE)
    done = node.make(office(add(f"{WWW} A 10.0.0.7")))
    with pytest.raises(AssertionError):
        node.load(ZONE, signed)
    node.ask(Undo(done.revision))
    node.make(DropZone(APEX))
    node.load(ZONE, signed, "new")
    assert isinstance(node.ask(Edits((office(add(f"{WWW} A 10.0.0.7")),))), Refused)


def test_undo_takes_back_a_change_of_a_view_unless_it_has_changed_again(node):
    first = node.make(office(add(f"{WWW} A 10.0.0.7")))
    second = node.make(office(add(f"{WWW} A 10.0.0.8")))
    assert isinstance(node.ask(Undo(first.revision)), Refused)
    assert isinstance(node.ask(Undo(second.revision)), Done)
    assert records(node, "office", WWW) == ["10.0.0.7"]


def test_a_deleted_zone_comes_back_with_its_views_and_a_new_one_has_none(node):
    before = node.make(office(add(f"{WWW} A 10.0.0.7"))).revision
    node.make(DropZone(APEX))
    node.make(add(f"{WWW} A 192.0.2.9"))
    assert records(node, "office", WWW) == ["192.0.2.9"]
    node.make(office(add(f"{WWW} A 10.0.0.9")))
    assert isinstance(node.ask(BringBack(APEX, before), is_forced=True), Done)
    assert records(node, "office", WWW) == ["10.0.0.7"]


def test_the_rows_of_views_are_deleted_with_those_of_their_zone(node):
    node.make(office(add(f"{WWW} A 10.0.0.7")))
    revision = node.make(DropZone(APEX)).revision
    with node.store.open_machine().writer.begin() as transaction:
        transaction.put_history_horizon(revision + 1)
        delete_garbage(transaction, 1000, (1 << 20, 1000))
    with node.store.snapshot() as snapshot:
        assert list(snapshot.rows_of("names")) == []


def test_a_pool_has_a_choice_for_each_member_that_is_up_if_there_are_weights(node):
    members = [{"address": f"192.0.2.{n}", "weight": n} for n in (1, 2, 3)]
    node.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.3"))
    found = [(each.rrset.rdatas, each.weight) for each in node.choices(WWW)]
    assert found == [((bytes((192, 0, 2, n)),), n) for n in (1, 3)]
    node.make(remove(f"{WWW} A 192.0.2.3"))
    assert node.choices(WWW) == []


def test_without_weights_the_members_of_one_place_are_one_choice(node):
    places = {1: {"view": "office"}, 2: {"location": [52.52, -1.5]}, 3: {"view": "office"}}
    members = [{"address": f"192.0.2.{n}", **place} for n, place in places.items()]
    node.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.2"), add(f"{WWW} A 192.0.2.3"))
    found = [(len(each.rrset.rdatas), each.view, each.location) for each in node.choices(WWW)]
    assert found == [(2, "office", None), (1, "", (52.52, -1.5))]


@pytest.mark.needs(*VERIFIERS)
@pytest.mark.parametrize("denial", ["nsec", "nsec3", "opt-out"])
def test_other_programs_find_each_view_of_a_signed_zone_whole(node, denial):
    node.make(office(add(f"{WWW} A 10.0.0.7")), hide(f"m.{ZONE}"))
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} {denial}", f"DNSSEC {ZONE} zonemd")
    node.make(office(add(f"a.b.{ZONE} A 10.0.0.8")), office(add(f"lab.{ZONE} NS {WWW}.")))
    node.make(add(f"c.{ZONE} A 192.0.2.3"), add(f"x.lab.{ZONE} A 192.0.2.4"))
    for node.shown in ("", "office"):
        node.verify(ZONE)


def test_signatures_of_views_and_pools_are_renewed_in_time(node):
    members = [{"address": f"192.0.2.{n}", "weight": n} for n in (1, 2)]
    node.do(f"DNSSEC {ZONE} on")
    for day in range(60):
        if day == 3:
            node.make(office(add(f"a.b.{ZONE} A 10.0.0.8")))
            node.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.2"))
        node.wait(DAY_S)
        check_published(node)


@pytest.mark.parametrize("order", ["off", "on"])
def test_a_backup_without_its_key_brings_views_and_pools_back(node, tmp_path, order):
    node.say(f"DNSSEC {ZONE} {order}")
    members = [{"address": f"192.0.2.{n}", "weight": n} for n in (1, 2)]
    node.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.2"))
    node.make(office(add(f"{ZONE} TXT inside")), hide(f"m.{ZONE}"))
    with node.store.snapshot() as snapshot:
        overlays = snapshot.zone(APEX).overlays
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
        assert audit(snapshot) == []
        header, seen = snapshot.zone(APEX), OverlayReader(snapshot, "office")
        for old, new in zip(overlays, header.overlays, strict=True):
            assert (old.edited, old.published.records) == (new.edited, new.published.records)
        soa = seen.node(seen.zone(APEX).zone_id, APEX)[SOA]
        assert soa == snapshot.node(header.zone_id, APEX)[SOA]


class _Nothing:
    node = successor = predecessor = staticmethod(lambda zone_id, owner: None)


def bare(nodes):
    return {
        owner: {rrtype: rrset.with_signatures(()) for rrtype, rrset in node.items()}
        for owner, node in nodes.items()
        if node
    }


def check_published(node):
    """Each view is what signing the base zone with its differences from nothing would give."""
    base = node.seen("")
    with node.store.snapshot() as snapshot:
        assert audit(snapshot) == []
        keys = find_keys(snapshot, APEX, node.store.keys())
    for name in ("office", "lab"):
        own, seen = node.edited(name), node.seen(name)
        if not own:
            assert seen == base
            continue
        owners = {*base, *own}
        wanted = {o: merge(without_signing(base.get(o)), own.get(o, {})) for o in owners}
        wanted = {owner: rrsets for owner, rrsets in wanted.items() if rrsets}
        if keys is None:
            assert seen == wanted
            continue
        zone = kind_of(keys)(_Nothing, 1, _Marking, wanted, own_rrsets(APEX, keys))
        wanted = zone.sign()
        assert bare(seen) == bare(wanted)
        for owner, rrsets in seen.items():
            for rrtype, rrset in rrsets.items():
                if wanted[owner][rrtype].signatures:
                    node.check_signatures(owner, rrset)
    if node.edited(POOLS):
        choices, up = node.choices(WWW), records(node, "", WWW)
        assert len(choices) == (len(up) if len(up) > 1 else 0)
        for choice in choices:
            if keys is None:
                assert not choice.rrset.signatures
            else:
                node.check_signatures(parse_name(WWW), choice.rrset)


class _Marking:
    apex = keyless_signer(APEX).apex
    sign = staticmethod(lambda owner, rrset, known: (b"signed",))


NAMES = st.sampled_from(["", "www.", "m.", "a.b.", "b.", "*.", "z.a.b.", "zz."]).map(
    lambda start: start + ZONE
)
DATA = st.sampled_from(["A 192.0.2.1", "A 192.0.2.2", "TXT t", f"CNAME {WWW}.", f"NS {WWW}."])
TYPES = st.sampled_from([ANY, A, NS])
VIEW_NAMES = st.sampled_from(["office", "office", "lab"])
EDITS = st.one_of(
    st.builds(lambda name, data: add(f"{name} {data}"), NAMES, DATA),
    st.builds(lambda name, rrtype: Remove(parse_name(name), rrtype), NAMES, TYPES),
)
OPERATIONS = st.one_of(
    EDITS,
    st.builds(InView, VIEW_NAMES, EDITS, st.booleans()),
    st.builds(hide, NAMES, TYPES, VIEW_NAMES),
    st.just(put_pool(WWW, *({"address": f"192.0.2.{n}", "weight": n} for n in (1, 2)))),
)
ORDERS = ["on", "on", "off force", "nsec", "nsec3", "opt-out", "zonemd", "roll"]
STEPS = st.one_of(
    st.lists(OPERATIONS, min_size=1, max_size=3),
    st.lists(OPERATIONS, min_size=1, max_size=3),
    st.sampled_from(ORDERS),
    st.sampled_from(["load", "drop", "undo", "back"]),
)


def take(node, step, revisions):
    if isinstance(step, list):
        node.ask(Edits(tuple(step)))
    elif step in ORDERS:
        node.say(f"DNSSEC {ZONE} {step}")
    elif step == "load" and (nodes := node.seen("")):
        kept = {o: without_signing(n) for o, n in nodes.items() if o != parse_name(WWW)}
        node.load(ZONE, kept)
    elif step == "drop":
        node.ask(Edits((DropZone(APEX),)))
    elif step == "undo":
        node.ask(Undo(max(revisions)), is_forced=True)
    elif step == "back":
        revision = sorted(revisions)[len(revisions) // 2]
        if isinstance(node.ask(BringBack(APEX, revision), is_forced=True), Done):
            assert state_of(node)[0] == revisions[revision][0]


def state_of(node):
    edited = {name: node.edited(name) for name in ("office", "lab", POOLS)}
    seen = {name: node.seen(name) for name in ("", "office", "lab")}
    for nodes in seen.values():
        nodes.get(APEX, {}).pop(SOA, None)
    return edited, seen


@pytest.mark.long
@given(st.sampled_from([[], ["on"], ["on", "nsec3"]]), st.lists(STEPS, max_size=12))
def test_whatever_is_done_each_view_is_its_base_zone_with_its_differences(first, steps):
    with (
        tempfile.TemporaryDirectory() as folder,
        pytest.MonkeyPatch.context() as monkeypatch,
        closing(OverlayNode(Path(folder), monkeypatch)) as node,
    ):
        start = [add(f"{WWW} A 192.0.2.1"), add(f"m.{ZONE} TXT t")]
        revisions = {}
        for step in (start, *first, *steps):
            take(node, step, revisions)
            check_published(node)
            with node.store.snapshot() as snapshot:
                revisions[snapshot.revision()] = state_of(node)
        middle = sorted(revisions)[len(revisions) // 2]
        with node.store.open_machine().writer.begin() as transaction:
            rewind(transaction, middle)
        assert state_of(node) == revisions[middle]
