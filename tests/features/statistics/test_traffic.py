"""The history of a node's traffic: what is kept, for how long, and what it survives."""

import asyncio
import os
import zlib
from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.devices_section import DeviceSection
from dns_node.diagnostics.errors import InputError, WireError
from dns_node.diagnostics.metrics import NAMES
from dns_node.features.statistics.files import COUNTERS_FILE, TOP_FILE, TrafficFiles
from dns_node.features.statistics.history import GROWING_ENTRIES, SPANS, Counted, Report, Top
from dns_node.features.statistics.messages import parse_message
from dns_node.features.statistics.recorder import IDLE_SAVE_S, Recorder
from dns_node.features.statistics.summary import History, summarize

DAY_S = 86_400
BEGIN_S = 20_000 * DAY_S


class Node:
    """A recorder whose clocks and workers the test plays."""

    def __init__(self, directory: Path, now_s: float = BEGIN_S):
        self.now_s, self.steady_s, self.memory_octets = now_s, 0.0, 0
        self.counters, self.asked, self.reply = dict.fromkeys(NAMES, 0), [], {}
        self.recorder = Recorder(
            TrafficFiles(directory), self.counters.copy, self._ask, lambda: self.now_s,
            lambda: self.steady_s, lambda: self.memory_octets,
        )  # fmt: skip

    async def _ask(self, message):
        self.asked.append(message)
        return {0: self.reply}

    def live(self, seconds: float, queries: int = 0, **reply) -> Node:
        self.now_s += seconds
        self.steady_s += seconds
        self.counters["queries_udp"] += queries
        self.reply = reply
        asyncio.run(self.recorder.record())
        return self

    def history(self, span="1h") -> History:
        now_s = int(self.now_s)
        return summarize(span, now_s, {"0": self.recorder.report(span, now_s)})


@given(st.lists(st.tuples(st.floats(0.01, 300), st.integers(0, 10**9)), max_size=10))
def test_every_span_has_every_query(looks):
    counted, now_s = Counted(), BEGIN_S - 1000.5
    for elapsed_s, queries in looks:
        now_s += elapsed_s
        counted.add(now_s, elapsed_s, {"queries_udp": queries})
    for steps in counted.steps.values():
        found = sum(step.counts.get("queries_udp", 0) for step in steps.values())
        assert found == sum(queries for _, queries in looks)


def test_a_restart_keeps_the_history_and_shows_the_time_between_as_missing(tmp_path):
    Node(tmp_path).live(60, 7, names={"a.": 7}).live(30).live(30).recorder.close()
    found = Node(tmp_path, BEGIN_S + 180).live(30, 2).history()
    points = [(each.counts and each.counts.queries, each.missing) for each in found.points[-5:]]
    assert points[:2] == [(None, []), (7, [])] and points[2:] == [(0, []), (None, ["0"]), (2, [])]
    assert [(each.key, each.queries) for each in found.top.names] == [("a.", 7)]


def test_a_step_has_the_peak_of_the_memory_and_none_from_before_it_was_recorded(tmp_path):
    node = Node(tmp_path).live(60, 1)
    for node.memory_octets in (500, 900, 700):
        node.live(10)
    assert [point.memory_octets for point in node.history().points[-2:]] == [None, 900]


def test_the_rrset_cache_is_asked_for_the_misses_of_the_message_cache(tmp_path):
    node = Node(tmp_path)
    node.counters.update(message_cache_misses=10, rrset_cache_hits=3, shared_cache_late=2)
    counts = node.live(10, 10).history().sum
    assert (counts.rrset_cache_hits, counts.rrset_cache_misses) == (3, 7)
    assert counts.shared_cache_misses == 2


def test_uncounted_queries_that_are_identified_a_period_later_do_not_add_up(tmp_path):
    node = Node(tmp_path)
    for _ in range(5):
        node.live(10, 1)
        node.counters["uncounted_queries_udp"] += 1
        node.live(10)
    assert node.live(10, 3).history().sum.queries == 3


def test_a_pause_without_queries_is_no_time_without_traffic(tmp_path):
    points = Node(tmp_path).live(10).live(600).history().points
    assert (points[-5].counts, points[-5].missing) == (None, ["0"])


def test_a_node_that_does_not_answer_is_missing_beside_the_others(tmp_path):
    node = Node(tmp_path).live(30, 5)
    report = parse_message(Report, msgspec.json.encode(node.recorder.report("1h", node.now_s)))
    found = summarize("1h", node.now_s, {"0": report, "1": report, "2": "it is silent"})
    assert (found.sum.queries, found.points[-1].missing) == (10, ["2"])
    assert [each.problem for each in found.nodes] == ["", "", "it is silent"]


@pytest.mark.parametrize("jump_s", [400 * DAY_S, -400 * DAY_S])
def test_a_clock_that_jumps_and_returns_costs_no_history(tmp_path, jump_s):
    node = Node(tmp_path).live(600, 50, names={"a.": 50})
    node.now_s += jump_s
    node.live(10, 1)
    node.now_s -= jump_s
    found = node.live(10, 2).history()
    assert found.sum.queries == 52 and found.top.names[0].queries == 50
    assert not any(point.missing for point in found.points[-10:])


def test_random_names_neither_grow_the_files_nor_displace_a_frequent_name(tmp_path):
    node = Node(tmp_path)
    for _ in range(4 * 33):
        names = {f"{os.urandom(20).hex()}.": 1 for _ in range(GROWING_ENTRIES - 1)}
        node.live(DAY_S / 4, 1000, names=names | {"often.": 2})
    node.recorder.close()
    assert node.history("30d").top.names[0].key == "often."
    counted, ranked = TrafficFiles(tmp_path).read()
    for name, span in SPANS.items():
        assert len(counted.steps[name]) == span.length_s // span.step_s + 1
        assert len(ranked.tops[name]) == span.length_s // span.top_step_s + 1
    assert (tmp_path / TOP_FILE).stat().st_size < 200_000


def test_names_leave_the_file_of_an_idle_node_after_a_month(tmp_path):
    node = Node(tmp_path).live(10, 1, names={"secret.": 1})
    node.recorder.prepare_save()()
    for _ in range(32):
        node.live(DAY_S)
    node.recorder.close()
    assert b"secret" not in zlib.decompress((tmp_path / TOP_FILE).read_bytes())


@pytest.mark.parametrize("damage", [lambda octets: octets[:-3], lambda octets: bytes(len(octets))])
def test_a_damaged_file_starts_over_and_leaves_the_other(tmp_path, damage, caplog):
    Node(tmp_path).live(10, 7, names={"a.": 7}).recorder.close()
    path = tmp_path / TOP_FILE
    path.write_bytes(damage(path.read_bytes()))
    found = Node(tmp_path, BEGIN_S + 20).history()
    assert (found.sum.queries, found.top.names) == (7, []) and str(path) in caplog.text


def test_a_failed_save_leaves_the_old_file_and_is_made_up_for(tmp_path):
    node = Node(tmp_path).live(10, 7)
    node.recorder.prepare_save()()
    (obstacle := tmp_path / f"{COUNTERS_FILE}.new").mkdir()
    with pytest.raises(InputError):
        node.live(10, 1, names={"a.": 1}).recorder.prepare_save()()
    node.recorder.note_unsaved()
    assert Node(tmp_path, node.now_s).history().sum.queries == 7
    obstacle.rmdir()
    node.recorder.close()
    found = Node(tmp_path, node.now_s).history()
    assert (found.sum.queries, len(found.top.names)) == (8, 1)


def test_the_switch_deletes_names_even_if_nothing_can_be_written(tmp_path):
    node = Node(tmp_path).live(10, 7, names={"a.": 7}, clients={"192.0.2.1": 7})
    node.recorder.prepare_save()()
    (tmp_path / f"{COUNTERS_FILE}.new").mkdir()
    node.recorder.keep_names(is_on=False)
    assert node.recorder.is_save_due()
    with pytest.raises(InputError):
        node.live(10, 1, names={"b.": 1}).recorder.prepare_save()()
    node.recorder.keep_names(is_on=True)
    for found in (node.history(), Node(tmp_path, node.now_s).history()):
        assert found.sum.queries and not found.top.names and not found.top.clients


def test_an_idle_node_wakes_no_worker_and_seldom_writes(tmp_path):
    node = Node(tmp_path)
    while not node.recorder.is_save_due():
        node.live(10)
    assert (node.asked, node.steady_s) == ([], IDLE_SAVE_S)


def test_servers_are_ranked_by_what_they_did_in_the_span(tmp_path):
    node = Node(tmp_path)
    for asked, rtts_ms in ((10, (900, 20)), (20, (10, 30))):
        node.counters["upstream_queries"] += 20
        node.live(2 * 3600, servers=[
            {"address": address, "port": 53, "asked": asked, "answered": asked, "rtt_ms": rtt_ms}
            for address, rtt_ms in zip(("192.0.2.1", "2001:db8::1"), rtts_ms, strict=True)
        ])  # fmt: skip
    assert node.history("24h").top.upstreams[0].rtt_ms == 455
    slowest = node.history().top.upstreams[0]
    assert (slowest.server, slowest.queries, slowest.rtt_ms) == ("[2001:db8::1]:53", 10, 30)


@pytest.mark.parametrize("octets", [b"", b"{}", b"\xff", b'{"since_s":-1}'])
def test_a_malformed_report_is_an_error(octets):
    with pytest.raises(WireError):
        parse_message(Report, octets)


def test_all_addresses_and_ids_of_a_device_count_as_one_client(tmp_path):
    node = Node(tmp_path)
    report = node.recorder.report("1h", node.now_s)
    report.top = Top({"192.0.2.7": 4, "192.0.2.8": 3, "2001:db8::8": 2, "tv": 1})
    devices = [DeviceSection("TV", ("192.0.2.8", "2001:db8::8"), (), ("tv",), roaming=False)]
    clients = summarize("1h", node.now_s, {"0": report}, devices).top.clients
    assert [(each.key, each.queries) for each in clients] == [("192.0.2.8", 6), ("192.0.2.7", 4)]
