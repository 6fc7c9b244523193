"""What the node forgets by itself."""

import asyncio
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import astuple

from dns_node.cluster.operations.command import compose_entry
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import NEWEST_KEPT, PutToken, Trim
from dns_node.cluster.operations.staging import StageSlice
from dns_node.cluster.operations.undo import undo_command_parts
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.schema import History
from dns_node.diagnostics.errors import InputError
from dns_node.features.history.trimming import (
    FUTURE_MS_MAX,
    REVISIONS_KEPT,
    ROWS_PER_STEP,
    STAGE_S,
    HistoryTrimmer,
    StageWatch,
    find_kept_from,
    find_trim,
    limit_key_history,
)
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rewind import rewind
from dns_node.store.rows import TokenRow
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import NOW_MS, Store, add, candidates, command
from tests.interfaces.fake_node import FakeNode

YEAR_MS = 365 * 86_400_000
MIB = 1 << 20
LIMITS = History(age_max_h=2160, rows_max=1_000_000, size_max_mib=1024)


@given(st.lists(st.integers(0, 50)), st.integers(0, 60), st.integers(1, 5))
def test_history_is_kept_from_the_first_revision_that_is_young_enough(times, since_ms, first):
    times.sort()
    made = dict(enumerate(times, first))
    last = first + len(times) - 1
    expected = next((at for at in made if made[at] >= since_ms), last + 1)
    assert find_kept_from(made.get, first, last, since_ms, 60) == expected


def test_a_revision_with_a_date_in_the_future_keeps_no_older_ones():
    made = {1: 10, 2: 9 * FUTURE_MS_MAX, 3: 11, 4: 99, 5: 9 * FUTURE_MS_MAX, 6: 12}
    assert find_kept_from(made.get, 1, 6, 50, 100) == 4


def test_trimming_goes_on_while_a_backlog_remains(tmp_path):
    with closing(FakeNode(tmp_path)) as node:
        Path(node.launch.node.data_dir).mkdir(parents=True, exist_ok=True)
        changes = [command(PutKey("k", str(n))) for n in range(REVISIONS_KEPT + ROWS_PER_STEP + 9)]
        first = node.machine.applied()[0] + 1
        entries = (compose_entry((each,), STORE_SCHEMA) for each in changes)
        node.machine.apply([(index, 1, entry) for index, entry in enumerate(entries, first)])
        node.replica.progress.now_ms = lambda: NOW_MS + 9 * YEAR_MS
        member = SimpleNamespace(log=SimpleNamespace(is_formed=lambda: True))
        trimmer = HistoryTrimmer(float, node, member, expirer=None)
        assert [asyncio.run(trimmer.trim()) for _ in range(2)] == [True, False]


def test_a_clock_that_is_years_ahead_leaves_the_newest_revisions(tmp_path):
    store = Store(tmp_path)
    store.apply(*(command(PutKey("k", str(number))) for number in range(REVISIONS_KEPT + 100)))
    assert find_trim(store.reader, LIMITS, NOW_MS, (), MIB) is None
    trim = find_trim(store.reader, LIMITS, NOW_MS + 9 * YEAR_MS, (), MIB)
    assert trim == Trim(101)
    store.do(trim)
    assert len(list(store.reader.histories())) == REVISIONS_KEPT
    store.close()


def test_a_key_that_is_overwritten_again_and_again_takes_a_bounded_part_of_the_disk(tmp_path):
    store = Store(tmp_path)
    store.writer.key_history_max = limit_key_history(LIMITS, 8 * MIB)
    sizes = []
    for turn in range(8):
        for number in range(30):
            store.do(PutKey("k", f"{turn}-{number}" + "v" * 60_000))
        while store.writer.collect_garbage(100):
            pass
        store.reader.renew()
        assert store.reader.key_history().octets <= 2 * MIB
        assert len(list(store.reader.histories())) >= NEWEST_KEPT
        sizes.append((store.writer.path / "data.mdb").stat().st_size)
    assert sizes[-1] < 1.5 * sizes[2], "deleted pages are not used again"
    assert sizes[-1] / 4 < store.writer.reusable_octets() < sizes[-1]
    store.close()


@pytest.mark.parametrize("octets", [1, 60_000])
@pytest.mark.long
def test_changes_of_keys_push_no_change_of_a_zone_out_of_the_history(tmp_path, octets):
    store = Store(tmp_path)
    limits = History(age_max_h=2160, rows_max=1000, size_max_mib=4)
    store.writer.key_history_max = limit_key_history(limits, 4 * MIB)
    store.do(add("www.example.com A 192.0.2.1"), candidates=candidates("example.com"))
    dropped = store.do(DropZone(parse_name("example.com"))).revision
    for turn in range(3):
        changes = [PutKey("k", f"{turn}-{number}" + "v" * octets) for number in range(400)]
        store.apply(*map(command, changes))
        while store.writer.collect_garbage(100):
            pass
        store.reader.renew()
        assert find_trim(store.reader, limits, NOW_MS, (), 4 * MIB) is None
    kept = [row.revision for row in store.reader.histories()]
    assert kept[-1] == 1 and NEWEST_KEPT < len(kept) <= 252
    operations, conditions = undo_command_parts(store.reader, dropped)
    store.do(*operations, preconditions=conditions)
    assert store.reader.zone(parse_name("example.com")) is not None
    with pytest.raises(InputError, match="only keys"):
        undo_command_parts(store.reader, dropped + 1)
    with store.writer.begin() as transaction:
        rewind(transaction, 1)
        assert transaction.value("k") is not None, "its earlier values are not kept"
    store.close()


def test_dropped_zones_that_can_be_restored_count_as_history(tmp_path):
    store = Store(tmp_path)
    apex = parse_name("example.com")
    for _ in range(2 * NEWEST_KEPT):
        adds = [add(f"a{number}.example.com A 192.0.2.1") for number in range(300)]
        store.do(*adds, candidates=candidates("example.com"))
        store.do(DropZone(apex))
    history = sum(len(value) for _, value in store.reader.rows_of("history"))
    assert find_trim(store.reader, LIMITS, NOW_MS, (), 2 * history) is not None
    for _ in range(2):  # A zone's size is estimated from LMDB's pages, which a trim rearranges.
        if trim := find_trim(store.reader, LIMITS, NOW_MS, (), 2 * history):
            store.do(trim)
        while store.writer.collect_garbage(100):
            pass
        store.reader.renew()
    assert find_trim(store.reader, LIMITS, NOW_MS, (), 2 * history) is None
    assert 0 < len(list(store.reader.rows_of("dead"))) < 2 * NEWEST_KEPT
    store.close()


def test_expired_tokens_and_abandoned_stages_are_forgotten(tmp_path):
    store, watch = Store(tmp_path), StageWatch()
    store.do(PutToken(b"a" * 32, NOW_MS + 5))
    store.do(PutToken(b"b" * 32, NOW_MS + 7))
    endless = TokenRow(0, True, "edge")
    store.do(PutToken(b"e" * 32, *astuple(endless)))
    for name in (b"left", b"used"):
        store.do(StageSlice(name, 0, b"x"))
    assert [name for name, _ in store.reader.stages()] == [b"left", b"used"]
    assert watch.find_abandoned(store.reader.stages(), 0.0) == []
    store.do(StageSlice(b"used", 1, b"x"))
    assert watch.find_abandoned(store.reader.stages(), 9.0) == []
    abandoned = watch.find_abandoned(store.reader.stages(), STAGE_S + 1)
    trim = find_trim(store.reader, LIMITS, NOW_MS + 5, abandoned, MIB)
    assert trim == Trim(1, (b"a" * 32,), (b"left",))
    store.do(trim)
    assert [name for name, _ in store.reader.stages()] == [b"used"]
    assert len(list(store.reader.rows_of("stages"))) == 3
    assert store.reader.tokens() == [(b"b" * 32, TokenRow(NOW_MS + 7)), (b"e" * 32, endless)]
    store.close()
