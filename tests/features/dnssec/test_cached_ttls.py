"""Waits for caches cover the TTLs that a zone had earlier, however they were lowered."""

import asyncio
import tracemalloc
from contextlib import closing

import pytest

from dns_node.cluster.operations.expiry import Expire
from dns_node.cluster.operations.members import NEWEST_KEPT, Trim
from dns_node.service.keys.zone_keys import MARGIN_S
from dns_node.service.signing.zone_signing import open_keys
from dns_node.store.cached_ttls import CACHED_S_MAX, find_old_ttls
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, A
from tests.features.delegations.conftest import CHILD, PARENT, ParentNode
from tests.interfaces.http.conftest import Client
from tests.service.signed_node import DAY_S, HOUR_S

ZONE, WWW = "a.test", "www.a.test"
LONG, SHORT = (f"REPLACE: {WWW} {ttl_s} A 192.0.2.1" for ttl_s in (DAY_S, 60))
LOWER = f"ZONE lower-ttls {ZONE} 60"


@pytest.fixture
def node(tmp_path, monkeypatch):
    views = [{"name": "lab", "networks": ["10.0.0.0/8"]}]
    with closing(ParentNode(tmp_path, monkeypatch, views=views)) as made:
        made.do(f"ADD: {WWW} 60 A 192.0.2.1", f"ADD: {ZONE} 60 TXT x")
        yield made


def zone_keys(node, zone=ZONE):
    return open_keys(node.store.shared_snapshot(), parse_name(zone), node.store.keys())


def wait_s(node, zone=ZONE):
    """Return the TTL for which the zone's keys still wait."""
    keys = zone_keys(node, zone)
    return (keys.until_ms or keys.delegation_ms) // 1000 - node.now_s - MARGIN_S


def shown_s(node):
    zone = Client(node, "allow all").ask("GET", f"/v1/zones/{ZONE}")[1]
    return zone["old_ttls_expire_at_ms"] // 1000 - node.now_s


def trim(node):
    node.do(*(f"KV set filler {node.revision() + n}" for n in range(NEWEST_KEPT)))
    asyncio.run(node.apply(Trim(node.revision())))


def load(node, name, rrtype, ttl_s):
    nodes = node.nodes(ZONE)
    rrsets = nodes[parse_name(name)]
    rrsets[rrtype] = rrsets[rrtype].with_ttl(ttl_s)
    node.load(ZONE, nodes)


def by_file(node):
    load(node, WWW, A, DAY_S)
    load(node, WWW, A, 60)


def by_undo(node):
    node.do(LONG)
    node.do(f"UNDO {node.revision()}")


def by_restoring(node):
    path = f"/v1/zones/{ZONE}/restore?at={node.revision()}&force=true"
    node.do(LONG)
    assert Client(node, "allow all").ask("POST", path)[0] == 200


def by_deleting_the_zone(node):
    node.do(f"ADD: {WWW} {DAY_S} A 10.0.0.1 view=lab", f"ZONE remove {ZONE} force")
    node.do(f"ADD: {WWW} 60 A 192.0.2.1")


def by(*lines):
    return lambda node: node.do(*lines)


SOA = f"REPLACE: {ZONE} %d SOA ns.test. h.test. 1 3600 600 86400 %d"
WAYS = {
    "lower-ttls": by(LONG, LOWER),
    "edit": by(LONG, SHORT),
    "removal": by(LONG, f"REMOVE: {WWW} A"),
    "negative": by(SOA % (DAY_S, DAY_S), SOA % (60, 60)),
    "view": by(f"ADD: {WWW} {DAY_S} A 10.0.0.1 view=lab", f"REMOVE: {WWW} A view=lab"),
    "pool": by(f"POOL add p.{ZONE} 192.0.2.5 ttl={DAY_S}", f"POOL set p.{ZONE} ttl=60"),
    "pool of a view": by(
        f"POOL add p.{ZONE} 10.0.0.5 place=lab ttl={DAY_S}", f"POOL set p.{ZONE} ttl=60"
    ),
    "file": by_file,
    "undo": by_undo,
    "restore": by_restoring,
}


@pytest.mark.parametrize("way", WAYS)
def test_a_rollover_waits_for_the_rest_of_a_former_ttl(node, way):
    node.do(f"DNSSEC {ZONE} on separate")
    WAYS[way](node)
    node.wait(2 * HOUR_S)
    node.do(f"DNSSEC {ZONE} roll zsk")
    assert wait_s(node) == DAY_S - 2 * HOUR_S


@pytest.mark.parametrize("lower", [*WAYS.values(), by_deleting_the_zone], ids=[*WAYS, "deletion"])
def test_the_first_ds_record_waits_for_a_former_ttl(node, lower):
    lower(node)
    node.do(f"DNSSEC {ZONE} on")
    assert wait_s(node) == DAY_S


def test_ttls_that_have_run_out_or_belong_to_other_zones_delay_nothing(node):
    node.do(f"DNSSEC {ZONE} on", LONG, SHORT)
    node.wait(DAY_S)
    node.do(f"ADD: x.{PARENT} {DAY_S} A 192.0.2.1", f"REMOVE: x.{PARENT} A")
    node.do(f"DNSSEC {ZONE} roll")
    assert wait_s(node) == HOUR_S


def test_changes_during_the_wait_neither_shorten_it_nor_bring_back_old_signatures(node):
    node.do(f"DNSSEC {ZONE} on", LONG, LOWER)
    lowered = node.revision()
    node.do(f"DNSSEC {ZONE} roll", f"UNDO {lowered}")
    assert len(node.nodes(ZONE)[parse_name(WWW)][A].signatures) == 2
    node.do(SHORT)
    node.restart_tasks()
    node.wait(2 * HOUR_S)
    assert wait_s(node) == DAY_S - 2 * HOUR_S


def test_a_file_cannot_raise_the_dnskey_ttl_that_later_steps_wait_for(node):
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {ZONE} roll")
    load(node, ZONE, DNSKEY, DAY_S)
    assert node.nodes(ZONE)[parse_name(ZONE)][DNSKEY].ttl_s == HOUR_S


def test_trimmed_changes_may_have_had_any_ttl_but_a_new_zone_has_none(node):
    node.do(LONG, SHORT)
    trim(node)
    node.wait(DAY_S)
    node.do(f"DNSSEC {ZONE} on", "ADD: www.new.test 60 A 192.0.2.1", "DNSSEC new.test on")
    assert (wait_s(node), wait_s(node, "new.test")) == (CACHED_S_MAX - DAY_S, HOUR_S)
    node.wait(CACHED_S_MAX)
    node.do(f"DNSSEC {ZONE} roll")
    assert wait_s(node) == HOUR_S


def test_an_expired_change_may_have_had_any_ttl_in_its_own_zone(node):
    node.do(LONG, SHORT)
    asyncio.run(node.apply(Expire(details=(node.revision(),))))
    node.do(f"DNSSEC {ZONE} on", f"DNSSEC {PARENT} on")
    assert (wait_s(node), wait_s(node, PARENT)) == (CACHED_S_MAX, HOUR_S)


def test_a_lowered_zone_shows_the_ttls_that_edits_have_lowered(node):
    node.do(LONG, SHORT, LOWER)
    trim(node)
    assert shown_s(node) == DAY_S
    node.wait(HOUR_S)
    node.do(LONG, SHORT)
    assert shown_s(node) == DAY_S


def test_ttls_that_have_run_out_take_no_memory(node):
    zones = [f"z{number}.test" for number in range(100)]
    for zone in zones:
        node.do(f"ADD: www.{zone} 60 A 192.0.2.1", f"REPLACE: www.{zone} 30 A 192.0.2.1")
    node.now_s += HOUR_S
    tracemalloc.start()
    find_old_ttls(node.store.shared_snapshot(), parse_name(ZONE), node.store.signing_time())
    kept = tracemalloc.take_snapshot().filter_traces([tracemalloc.Filter(True, "*/cached_ttls.py")])
    tracemalloc.stop()
    assert sum(each.size for each in kept.traces) < 50 * len(zones)


@pytest.fixture
def ds(node):
    """The DS record of a secure child, whose TTL of a day has just been lowered."""
    node.do(f"DNSSEC {PARENT} on", f"DELEGATE {CHILD}")
    node.wait(DAY_S)
    [record] = node.records(PARENT, CHILD, "DS")
    node.do(*(f"REPLACE: zone={PARENT} {CHILD} {ttl_s} DS {record} force" for ttl_s in (DAY_S, 60)))


@pytest.mark.parametrize("order", ["roll", "off"])
def test_the_old_key_stays_for_a_former_ttl_of_its_ds_record(node, ds, order):
    [old] = node.records(CHILD, CHILD, "DNSKEY")
    node.do(f"DNSSEC {CHILD} {order}")
    for _ in range(24):
        node.wait(HOUR_S)
        assert old in node.records(CHILD, CHILD, "DNSKEY")
    for _ in range(8):
        node.wait(HOUR_S)
    assert old not in node.records(CHILD, CHILD, "DNSKEY")


def test_signing_ends_only_after_a_ds_record_that_was_removed_by_hand(node):
    child = f"kid.{ZONE}"
    node.load(child, {parse_name(child): node.nodes(ZONE)[parse_name(ZONE)]})
    node.do(f"ADD: zone={ZONE} {child} NS ns.test.", f"DNSSEC {ZONE} on", f"DNSSEC {child} on")
    node.do(f"ADD: zone={ZONE} {child} {DAY_S} DS 1 13 2 {'ab' * 32} force")
    node.do(f"REMOVE: zone={ZONE} {child} DS force", f"DNSSEC {child} off")
    node.wait()
    node.wait(DAY_S)
    assert node.rdatas(child, "DNSKEY")
    node.wait(MARGIN_S)
    assert not node.rdatas(child, "DNSKEY")
