"""The ZONEMD record of a zone that is signed here fits the zone after every change."""

import asyncio

import pytest

from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.dnssec.records import has_type, name_end
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.zone_digest import check_zone_digest, parse_digests
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS
from dns_node.features.dnssec.signing_plans import plan_renewal
from dns_node.service.changes.preparation import is_quick
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Edits, Options, Undo
from dns_node.service.signing.signature_life import USED_S
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import NS, NSEC, TXT, ZONEMD, A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, FakeNode
from tests.service.test_zone_signing import load

APEX, WWW = parse_name("example.com"), parse_name("www.example.com")
BELOW = parse_name("a.b.c.example.com")
FORCE = Options(is_forced=True)


@pytest.fixture
def node(tmp_path):
    """A node that signs example.com and keeps its digest."""
    made = FakeNode(tmp_path)
    made.store.keys = lambda: first_keyring()[1]
    change(made, load("new", is_signed=False))
    order(made, "on")
    order(made, "zonemd")
    yield made
    made.close()


def order(node, what):
    answer = asyncio.run(change_signing(node, ME, APEX, what, ANY_KEYS, FORCE))
    assert isinstance(answer, Done), answer


def change(node, *operations):
    return take(node, Edits(operations))


def take(node, request):
    answer = asyncio.run(node.store.change(ME, request, FORCE))
    assert isinstance(answer, Done), answer
    return answer.revision


def check(node):
    """Say that the zone has one digest, which is right, signed and not denied."""
    with node.store.snapshot() as snapshot:
        rows = list(snapshot.walk(snapshot.zone(APEX).zone_id))
    apex = dict(rows)[APEX]
    assert len(parse_digests(apex)) == 1 and apex[ZONEMD].signatures
    assert check_zone_digest(APEX, apex, rows) == ""
    if NSEC in apex:
        rdata = apex[NSEC].rdatas[0]
        assert has_type(rdata[name_end(rdata, 0) :], ZONEMD)


def test_the_digest_is_right_after_every_change(node):
    check(node)
    for operations in (
        [Add(WWW, TXT, 60, (b"\1x",))],
        [Add(BELOW, A, 60, (bytes(4),)), Remove(WWW, TXT)],
        [Add(parse_name("c.example.com"), NS, 60, (WWW,))],
        [Remove(BELOW, A)],
        [load("replace", "192.0.2.9", is_signed=False)],
    ):
        change(node, *operations)
        check(node)
    for word in ("nsec3", "roll", "nsec"):
        order(node, word)
        check(node)


def test_the_digest_is_right_after_undo_and_when_the_zone_comes_back(node):
    revision = change(node, Add(WWW, TXT, 60, (b"\1x",)))
    take(node, Undo(revision))
    check(node)
    revision = change(node, DropZone(APEX))
    take(node, Undo(revision))
    check(node)


def test_the_digest_is_right_after_signatures_were_renewed(node):
    now_s = node.store.now_ms() // 1000 + USED_S + 86_400
    with node.store.snapshot() as snapshot:
        edits, _ = plan_renewal(snapshot, APEX, node.store.keys(), SigningTime.at(now_s * 1000))
    take(node, edits)
    check(node)


def test_a_restored_zone_gets_a_later_serial_than_any_that_was_published(node):
    published = 3_000_000_000
    with node.machine.writer.begin() as transaction:
        transaction.put_retired_serial(APEX, published)
    now_s = node.store.now_ms() // 1000
    with node.store.snapshot() as snapshot:
        edits, _ = plan_renewal(snapshot, APEX, node.store.keys(), SigningTime.at(now_s * 1000))
    take(node, edits)
    check(node)
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(APEX).serial == published + 1
        assert plan_renewal(snapshot, APEX, node.store.keys(), SigningTime.at(now_s * 1000)) == (
            None,
            None,
        )


def test_the_digest_goes_when_nobody_wants_it(node):
    order(node, "no-zonemd")
    with node.store.snapshot() as snapshot:
        apex = snapshot.node(snapshot.zone(APEX).zone_id, APEX)
    rdata = apex[NSEC].rdatas[0]
    assert ZONEMD not in apex and not has_type(rdata[name_end(rdata, 0) :], ZONEMD)


def test_a_zone_that_is_too_large_gets_none(node, monkeypatch):
    order(node, "no-zonemd")
    monkeypatch.setattr("dns_node.service.signing.zone_digests.NAMES_MAX", 1)
    answer = asyncio.run(change_signing(node, ME, APEX, "zonemd", ANY_KEYS, FORCE))
    assert isinstance(answer, Refused) and "names" in str(answer.problems[0])


def test_other_work_does_not_wait_for_the_digest_of_a_large_zone(node, monkeypatch):
    request = Edits((Remove(WWW, TXT),))
    with node.store.snapshot() as snapshot:
        assert is_quick(snapshot, request, Options())
        monkeypatch.setattr("dns_node.cluster.operations.records.QUICK_NAMES_MAX", 1)
        assert not is_quick(snapshot, request, Options())
