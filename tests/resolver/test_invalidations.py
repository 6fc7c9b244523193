"""The list of invalidations fails closed, and outlives the workers that have changed it."""

import os
from secrets import randbits

import pytest

from dns_node.resolver.cache.invalidations import (
    INVALIDATIONS_MAX,
    Invalidation,
    Invalidations,
    Table,
)
from dns_node.resolver.cache.shared_memory import INVALIDATIONS_AT
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.withdrawals import Withdrawals
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.validator.anchors import KeyState, Row
from dns_node.wire.rrtypes import DNSKEY
from tests.resolver.flushing import flush
from tests.resolver.rrset_cache.caches import (
    COM,
    EXAMPLE,
    WWW,
    create_memory_file,
    native,
    new_shared,
)


@pytest.fixture
def memory_file():
    descriptor = create_memory_file("resolver")
    yield descriptor
    os.close(descriptor)


def start(memory_file, number=0):
    worker = Withdrawals(memory_file, number, lambda: None, lambda _: None)
    worker.follow()
    return worker


def holds(worker, name, stamp=0):
    return worker.invalidations.is_valid(stamp, Table.ZONE_STATUS, name)


@pytest.mark.parametrize("module", [None, native])
def test_a_flush_holds_after_it_has_left_the_full_list(module):
    invalidations = Invalidations()
    table = new_shared().table(Kind.ZONE_STATUS, module, invalidations=invalidations)
    table.put(WWW, b"old")
    flush(invalidations, "name", WWW)
    table.put(COM, b"new")
    listed = invalidations.applied
    for number in range(INVALIDATIONS_MAX):
        listed = listed.adding(Invalidation("name", b"\3%03d\0" % number))
    invalidations.apply(listed)
    assert len(listed.items) == INVALIDATIONS_MAX
    assert (table.get(WWW), table.get(COM)) == (None, b"new")


@pytest.mark.parametrize("module", [None, native])
def test_only_flush_all_ends_the_state_of_servers_even_for_older_resolutions(module):
    invalidations = Invalidations()
    table = new_shared().table(Kind.SERVER, module, invalidations=invalidations)
    table.put(b"192.0.2.1", b"slow")
    invalidations.enter(0)
    for what, expected in ("subtree", b"slow"), ("all", None):
        flush(invalidations, what)
        assert table.get(b"192.0.2.1") == expected


def test_a_torn_list_invalidates_everything(memory_file):
    start(memory_file).flush(Invalidation("name", WWW), 7)
    assert holds(start(memory_file), COM) and not holds(start(memory_file), WWW)
    os.pwrite(memory_file, b"torn", INVALIDATIONS_AT + 16)
    assert not holds(start(memory_file), COM)


@pytest.mark.parametrize(
    ("number", "workers", "is_kept"), [(0, 2, True), (1, 2, False), (0, 1, False)]
)
def test_answers_of_a_reserve_end_with_the_worker_that_used_it(
    memory_file, number, workers, is_kept
):
    start(memory_file, 1).note_reserve(True, 2)
    worker = start(memory_file, number)
    stamp = worker.invalidations.stamp
    worker.note_reserve(False, workers)
    assert holds(worker, WWW, stamp) == is_kept and holds(worker, WWW)


def test_a_new_worker_notices_settings_that_changed_while_none_was_running(memory_file):
    for names, is_kept in ((EXAMPLE,), True), ((EXAMPLE,), True), ((), False):
        worker = start(memory_file)
        worker.check_trust(Resolver(ResolverSettings(negative_anchors=names), randbits), 0)
        assert holds(worker, WWW) == is_kept


def test_a_revoked_key_empties_its_zone_but_an_additional_key_does_not():
    keys = [(EXAMPLE, DNSKEY, b"\1\1\3\15" + bytes([number]) * 64) for number in (1, 2)]
    worker = start(None)
    for count in 1, 2:
        resolver = Resolver(ResolverSettings(trust_anchors=tuple(keys[:count])), randbits)
        worker.check_trust(resolver, 0)
        assert holds(worker, WWW) and not resolver.revoked_keys
    resolver.validator.load_anchor_rows([Row(EXAMPLE, keys[0][2], KeyState.REVOKED, 0)])
    worker.check_trust(resolver, 0)
    assert holds(worker, COM) and not holds(worker, WWW) and resolver.revoked_keys
