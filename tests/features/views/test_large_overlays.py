"""The views and pools of a large zone follow it when it is signed ahead."""

from contextlib import closing

import pytest

from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.features.dnssec import signing_plans
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Edits, Undo
from dns_node.service.signing import zone_signing
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import add, remove
from tests.features.views.test_overlays import WWW, check_published, hide, office, records
from tests.service.overlay_node import APEX, ZONE, OverlayNode, put_pool
from tests.service.signed_node import DAY_S
from tests.service.test_large_signing import make_all, meanwhile


@pytest.fixture
def node(tmp_path, monkeypatch):
    """A node whose zone, which has a view and a pool, counts as large."""
    monkeypatch.setattr(signing_plans, "SIGNED_AT_ONCE", 0)
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.make(*(add(f"{name}.{ZONE} A 192.0.2.1") for name in ("a", "m", "n", "www")))
        members = [{"address": f"192.0.2.{n}", "weight": n} for n in (1, 2)]
        made.make(put_pool(WWW, *members), add(f"{WWW} A 192.0.2.2"))
        made.make(office(add(f"x.y.{ZONE} A 10.0.0.7")), hide(f"m.{ZONE}"))
        yield made


def test_what_a_view_gets_while_its_zone_is_signed_is_signed_too(node, monkeypatch):
    changes = [office(add(f"new.{ZONE} A 10.0.0.8")), hide(f"a.{ZONE}")]
    meanwhile(node, monkeypatch, lambda: make_all(node, changes))
    node.do(f"DNSSEC {ZONE} on")
    assert records(node, "office", f"new.{ZONE}") == ["10.0.0.8"]
    check_published(node)


@pytest.mark.parametrize("change", ["file", "edits"])
def test_a_change_that_concerns_many_names_keeps_the_views(node, monkeypatch, change):
    node.do(f"DNSSEC {ZONE} on")
    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 0)
    if change == "file":
        nodes = node.nodes(ZONE)
        del nodes[parse_name(f"n.{ZONE}")]
        node.load(ZONE, {owner: without_signing(each) for owner, each in nodes.items()})
    else:
        node.make(remove(f"n.{ZONE} A"), office(add(f"new.{ZONE} A 10.0.0.8")))
        assert records(node, "office", f"new.{ZONE}") == ["10.0.0.8"]
    assert not records(node, "office", f"n.{ZONE}")
    check_published(node)


@pytest.mark.long
def test_views_and_pools_stay_valid_through_the_life_of_a_large_zone(node):
    for order in ("on", "nsec3"):
        node.do(f"DNSSEC {ZONE} {order}")
        check_published(node)
    kept = {owner: without_signing(each) for owner, each in node.nodes(ZONE).items()}
    del kept[parse_name(f"n.{ZONE}")]
    node.make(StageRows.of(b"file", [(o, tuple(n.values())) for o, n in kept.items() if n]))
    load = PublishRows(b"file", APEX, "replace", b"", "0", "/file")
    loaded = node.ask(Edits((load,)), is_forced=True)
    check_published(node)
    assert isinstance(node.ask(Undo(loaded.revision), is_forced=True), Done)
    check_published(node)
    first_keys = node.rdatas(ZONE, "DNSKEY")
    for day in range(9):
        if day == 3:
            node.do(f"DNSSEC {ZONE} roll")
        node.wait(DAY_S)
        node.publish_ds(ZONE)
        check_published(node)
    assert not set(first_keys) & set(node.rdatas(ZONE, "DNSKEY"))
    node.do(f"DNSSEC {ZONE} off force")
    check_published(node)
