"""A zone that the cluster signs is whole and signed after every change, or it is not changed."""

import asyncio

import msgspec
import pytest

from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.operations.staging import StageRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone, RestoreZone
from dns_node.dns.dnssec.keys import P256
from dns_node.dns.dnssec.signing import make_key
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.dnssec import commands as signing_orders
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS, KeyOptions
from dns_node.service.changes.preparation import is_quick
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Edits, Options, Undo
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, NS, SOA, TXT, A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, FakeNode
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.service.signed_node import are_done, compete
from tests.worlds import WORLD

APEX, WWW = parse_name("example.com"), parse_name("www.example.com")
FORCE = Options(is_forced=True)


@pytest.fixture
def node(tmp_path):
    """A node that signs example.com."""
    made = FakeNode(tmp_path)
    made.store.keys = lambda: first_keyring()[1]
    done(made, load("new", is_signed=False))
    order(made, "on")
    yield made
    made.close()


def order(node, what, wish=ANY_KEYS):
    answer = asyncio.run(change_signing(node, ME, APEX, what, wish, FORCE))
    assert isinstance(answer, Done), answer


def change(node, *operations, options=FORCE):
    return asyncio.run(node.store.change(ME, Edits(operations), options))


def done(node, *operations, options=FORCE):
    answer = change(node, *operations, options=options)
    assert isinstance(answer, Done), answer
    return answer.revision


def undo(node, revision):
    return asyncio.run(node.store.change(ME, Undo(revision), FORCE))


def load(mode, data="192.0.2.1", *, is_signed, source="0"):
    """Return the import of a file for the zone, signed elsewhere or not."""
    rows = tuple(
        (owner, rrset if is_signed else RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas))
        for owner, node in SignedZone("example.com.", f"www A {data}").nodes.items()
        for rrset in node.values()
        if is_signed or rrset.rrtype in (SOA, NS, A)
    )
    return Import(SourceKey(source, "/file", APEX), mode, rows, (), b"")


def signers(node):
    """Return the tags of the keys that signed each RRset of the zone."""
    with node.store.snapshot() as snapshot:
        header = snapshot.zone(APEX)
        return {
            frozenset(each[16:18] for each in rrset.signatures)
            for _, rrsets in snapshot.walk(header.zone_id)
            for rrset in rrsets.values()
        }


def rdatas(node, owner, rrtype):
    with node.store.snapshot() as snapshot:
        found = (snapshot.node(snapshot.zone(APEX).zone_id, owner) or {}).get(rrtype)
        return found and found.rdatas


@pytest.mark.parametrize("source", ["0", ""], ids=["file", "server"])
def test_a_file_over_a_signed_zone_is_signed_as_it_is_loaded(node, source):
    before, key = signers(node), rdatas(node, APEX, DNSKEY)
    done(node, Add(parse_name("old.example.com"), A, 60, (bytes(4),)))
    done(node, load("replace", "192.0.2.9", is_signed=False, source=source))
    assert (signers(node), rdatas(node, APEX, DNSKEY)) == (before, key)
    assert rdatas(node, WWW, A) == (bytes((192, 0, 2, 9)),)
    assert rdatas(node, parse_name("old.example.com"), A) is None


def test_a_file_that_was_signed_elsewhere_is_taken_only_if_that_is_forced(node):
    key = rdatas(node, APEX, DNSKEY)
    answer = change(node, load("replace", is_signed=True), options=Options())
    assert isinstance(answer, Refused) and "was signed elsewhere" in answer.reasons[0]
    assert rdatas(node, APEX, DNSKEY) == key


@pytest.mark.parametrize("lost_locks", [0, 2])
@pytest.mark.parametrize("what", ["roll", "nsec3", "manual", "off", "on"])
def test_an_order_is_carried_out_however_often_others_change_the_zone(
    node, monkeypatch, what, lost_locks
):
    if what == "on":
        order(node, "off")

    def rival(number):
        return Add(WWW, TXT, 60, (b"\1%c" % number,))

    rivals = compete(node, monkeypatch, lambda command: True, rival, lost_locks=lost_locks)
    order(node, what)
    assert len(rivals) == lost_locks + 1 and are_done(rivals)
    assert len(rdatas(node, WWW, TXT)) == len(rivals)
    assert {bool(each) for each in signers(node)} == {what != "off"}


def test_the_keys_that_stay_after_the_end_sign_nothing_that_was_signed_elsewhere(node):
    order(node, "off")
    done(node, DropZone(APEX))
    done(node, load("new", is_signed=True))
    before = signers(node)
    answer = change(node, Add(WWW, TXT, 60, (b"\1x",)), options=Options())
    assert isinstance(answer, Refused) and "was signed elsewhere" in answer.reasons[0]
    assert signers(node) == before


def test_the_end_of_signatures_that_are_not_there_is_refused_without_asking_the_parent(
    node, monkeypatch
):
    order(node, "off")
    monkeypatch.setattr(signing_orders, "ask_about_ds", None)
    answer = asyncio.run(change_signing(node, ME, APEX, "off", ANY_KEYS, Options()))
    assert isinstance(answer, Refused) and "is not signed here" in answer.reasons[0]


def test_undo_of_an_order_says_what_changes_the_signing(node):
    order(node, "off")
    order(node, "on")
    with node.store.snapshot() as snapshot:
        answer = undo(node, snapshot.revision())
    assert isinstance(answer, Refused) and "the DNSSEC command" in answer.reasons[0]


def test_a_zone_that_comes_back_with_another_key_too_is_signed_only_when_told_to(node):
    """Signatures made with that key would be left without it."""
    ours, other = rdatas(node, APEX, DNSKEY), b"\1\0" + make_key(WORLD.rng, P256).dnskey[2:]
    with node.store.snapshot() as snapshot:
        nodes = {owner: dict(each) for owner, each in snapshot.walk(snapshot.zone(APEX).zone_id)}
    nodes[APEX][DNSKEY] = msgspec.structs.replace(nodes[APEX][DNSKEY], rdatas=(other, *ours))
    rows = tuple((owner, rrset) for owner, each in nodes.items() for rrset in each.values())
    asyncio.run(node.apply(DropZone(APEX)))  # As before schema 19, the keys stay.
    asyncio.run(node.apply(Import(SourceKey("0", "/file", APEX), "new", rows, (), b"")))
    answer = change(node, Add(WWW, TXT, 60, (b"\1x",)), options=Options())
    assert isinstance(answer, Refused) and "was signed elsewhere" in answer.reasons[0]
    order(node, "on")
    done(node, Add(WWW, TXT, 60, (b"\1x",)), options=Options())
    assert set(rdatas(node, APEX, DNSKEY)) == {other, *ours}


def test_undo_never_brings_back_half_of_the_signatures(node):
    order(node, "off")
    with node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    answer = undo(node, revision)
    assert isinstance(answer, Refused) and "DNSSEC example.com. on" in str(answer.problems[0])
    assert signers(node) == {frozenset()}


def test_a_zone_that_comes_back_late_gets_new_signatures(node, monkeypatch):
    revision = done(node, DropZone(APEX))
    later_ms = node.store.now_ms() + 100 * 86_400_000
    monkeypatch.setattr(node.replica.progress, "now_ms", lambda: later_ms)
    assert isinstance(undo(node, revision), Done)
    with node.store.snapshot() as snapshot:
        nodes = list(snapshot.walk(snapshot.zone(APEX).zone_id))
    ends = [
        int.from_bytes(each[8:12], "big")
        for _, rrsets in nodes
        for rrset in rrsets.values()
        for each in rrset.signatures
    ]
    assert ends and min(ends) > later_ms // 1000


def test_conditions_about_other_zones_hold_until_the_change_is_made(node):
    other = parse_name("www.example.net")
    done(node, Add(other, A, 60, (bytes(4),)), PutKey("k", "v"))
    revision = done(node, Add(other, TXT, 60, (b"\1x",)), Add(WWW, TXT, 60, (b"\1x",)))
    assert isinstance(undo(node, revision), Done)
    owners = {getattr(each, "owner", None) for each in node.replica.commands[-1].preconditions}
    assert other in owners and WWW not in owners


@pytest.mark.parametrize("is_signed", [False, True], ids=["plain", "signed"])
def test_names_of_a_signed_zone_that_is_dropped_go_to_the_zone_above(node, is_signed):
    above, below = parse_name("com"), parse_name("www.example.com")
    contents = UnsignedZone("com.", "www A 192.0.2.1").nodes.items()
    rows = tuple((owner, rrset) for owner, rrsets in contents for rrset in rrsets.values())
    done(node, Import(SourceKey("0", "/com", above), "new", rows, (), b""))
    if is_signed:
        answer = asyncio.run(change_signing(node, ME, above, "on", ANY_KEYS, FORCE))
        assert isinstance(answer, Done)
    done(node, DropZone(APEX), Add(below, A, 60, (bytes(4),)))
    with node.store.snapshot() as snapshot:
        found = snapshot.node(snapshot.zone(above).zone_id, below)
    assert found[A].rdatas == (bytes(4),) and bool(found[A].signatures) == is_signed


def test_a_key_that_is_given_replaces_the_one_of_before(node):
    order(node, "off")
    key = make_key(WORLD.rng, P256)
    order(node, "on", KeyOptions(given=(key,)))
    assert rdatas(node, APEX, DNSKEY) == (key.dnskey,)


def test_the_node_goes_on_while_a_small_change_signs_much(node, monkeypatch):
    monkeypatch.setattr("dns_node.cluster.operations.records.QUICK_NAMES_MAX", 1)
    address, below = Add(WWW, A, 300, (bytes(4),)), parse_name("sub.example.com")
    delegation = Add(below, NS, 300, (WWW,))
    replaced = load("replace", is_signed=False)
    with node.store.snapshot() as snapshot:
        assert is_quick(snapshot, Edits((address,)), Options())
        for each in (delegation, replaced, RestoreZone(APEX, 1)):
            assert not is_quick(snapshot, Edits((each,)), Options())
    done(node, delegation)
    with node.store.snapshot() as snapshot:
        assert not is_quick(snapshot, Edits((address,)), Options()), "much may be hidden beside it"


def test_names_with_many_labels_are_signed_beside_the_node(node):
    """In a zone with NSEC3, a record is signed for each name above them."""
    order(node, "nsec3")
    deep = [Add(parse_name(f"{'x.' * 40}{n}.example.com"), A, 300, (bytes(4),)) for n in range(9)]
    with node.store.snapshot() as snapshot:
        assert is_quick(snapshot, Edits((Add(WWW, A, 300, (bytes(4),)),)), Options())
        assert not is_quick(snapshot, Edits(tuple(deep)), Options())


@pytest.mark.long
def test_more_labels_than_all_nodes_can_store_are_refused_and_change_nothing(node):
    names = [parse_name(f"{'x.' * 110}{n}.example.com") for n in range(100)]
    edits = [Add(name, A, 300, (bytes(4),)) for name in names]
    done(node, *edits[:20])  # With NSEC, nothing is stored for the names above them.
    order(node, "nsec3")
    before = node.machine.revision()
    answer = change(node, *edits[20:])
    assert isinstance(answer, Refused) and not answer.is_temporary
    assert node.machine.revision() == before
    done(node, *edits[20:40])


@pytest.mark.long
def test_an_order_for_few_names_with_many_labels_is_carried_out_as_for_a_large_zone(
    node, monkeypatch
):
    monkeypatch.setattr("dns_node.service.signing.zone_signing.CONCERNED_AT_ONCE", 100)
    done(node, Add(parse_name(f"{'x.' * 110}www.example.com"), A, 300, (bytes(4),)))
    order(node, "nsec3")
    assert isinstance(node.replica.commands[-1].operations[0], PutSecret)
    assert any(isinstance(each.operations[0], StageRows) for each in node.replica.commands)
