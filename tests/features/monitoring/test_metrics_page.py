"""The metrics page: the library's own parser reads it back."""

import asyncio
import re
import socket
from dataclasses import replace

from prometheus_client.parser import text_string_to_metric_families

from dns_node.cluster.replication.status import ReplicaStatus
from dns_node.config.address import Address
from dns_node.diagnostics.metrics import COUNTERS, NAMES
from dns_node.features.monitoring.metrics_page import (
    CLASSIC,
    compose_metrics,
    list_rows,
    parse_udp_drops,
    prepare_metrics,
    read_host,
)
from dns_node.features.zone_files.managed_files import NOT_LOADED
from dns_node.service.status import NodeStatus
from tests.interfaces.fake_node import made
from tests.interfaces.http.pages import families, full_page, series


def test_every_series_has_the_prefix_and_a_base_unit(node):
    for name, family in families(full_page(node.status())).items():
        assert name.startswith("dns_node_") and family.documentation, name
        assert not re.search(r"octets|_us(_|$)|_ms(_|$)|percent", name), f"{name}: use base units"
        assert not name.endswith(("_seconds", "_bytes")) or family.unit, name


def test_the_page_says_what_status_says(node):
    found = series(full_page(node.status()))
    assert found["dns_node_role", "leader"] == 1 and found["dns_node_role", "follower"] == 0
    assert found["dns_node_has_leader",] == 1
    assert found["dns_node_raft_commit_index",] == 9
    assert found["dns_node_member_lag_entries", "1"] == 3
    assert found["dns_node_worker_up", "0"] == 1
    assert found["dns_node_worker_queries_total", "0"] == 5
    assert found["dns_node_store_revision",] == node.status().store.revision
    assert found["dns_node_raft_port_rejected_total", "tls_failed"] == 4
    assert found["dns_node_pause_recent_seconds",] == 0.03
    assert found["dns_node_kernel_drops_total", "127.0.0.1:53"] == 3
    assert found["dns_node_disk_free_bytes",] == 250
    assert found["dns_node_zone_serial", "example.com."] == 2026122101


def test_both_formats_have_the_same_series(node):
    page = prepare_metrics(node, node.pools, form=CLASSIC)().decode()
    read = text_string_to_metric_families(page)
    found = {sample.name for each in read for sample in each.samples}
    assert found == {name for name, *_ in series(prepare_metrics(node, node.pools)())}
    assert set(re.findall(r"^# TYPE \S+ (\w+)$", page, re.MULTILINE)) <= {
        "counter", "gauge", "histogram", "summary", "untyped",
    }  # fmt: skip


def test_an_alarm_shows_until_it_ends(node):
    node.alarms.note(NOT_LOADED, "ZONE FILES are not all loaded: …")
    found = series(prepare_metrics(node, node.pools)())
    assert found["dns_node_alarm", "zone files"] == 1 and found["dns_node_healthy",] == 0
    node.alarms.note(NOT_LOADED, "")
    found = series(prepare_metrics(node, node.pools)())
    assert ("dns_node_alarm", "zone files") not in found and found["dns_node_healthy",] == 1


def test_a_node_without_a_store_has_a_page():
    counters = dict.fromkeys(NAMES, 0)
    found = series(compose_metrics(NodeStatus("0", "1", ReplicaStatus("0", "waiting"), 0,
                                              counters=counters), (), 0))  # fmt: skip
    assert found["dns_node_store_open",] == 0 and found["dns_node_has_majority",] == 0
    assert ("dns_node_store_revision",) not in found


def test_the_buckets_of_histograms_are_cumulative(node):
    counters = dict.fromkeys(NAMES, 0) | {
        "latency_1us": 2, "latency_64us": 3, "latency_over": 1, "latency_sum_us": 2_500_000,
        "stage_resolver_100us": 4, "stage_resolver_1000us": 5, "stage_resolver_sum_us": 3000,
    }  # fmt: skip
    found = series(full_page(replace(node.status(), counters=counters)))
    latency = {
        labels[0]: value
        for (name, *labels), value in found.items()
        if name == "dns_node_reply_latency_seconds_bucket"
    }
    assert list(latency.values()) == sorted(latency.values())
    assert (latency["1e-06"], latency["6.4e-05"], latency["+Inf"]) == (2, 5, 6)
    assert found["dns_node_reply_latency_seconds_count",] == 6
    assert found["dns_node_reply_latency_seconds_sum",] == 2.5
    assert found["dns_node_stage_duration_seconds_bucket", "0.001", "resolver"] == 9
    assert found["dns_node_stage_duration_seconds_sum", "resolver"] == 0.003


def test_every_counter_of_the_workers_has_a_metric_of_its_kind():
    for name, counter in COUNTERS.items():
        if not name.startswith(("latency_", "stage_")):
            metric = counter.metric.partition("{")[0]
            assert metric and metric.endswith("_total") != counter.is_gauge, counter


def test_zones_have_series_only_on_request(node, console):
    made(console)
    assert "dns_node_zone_records" not in families(prepare_metrics(node, node.pools)())
    found = series(prepare_metrics(node, node.pools, asyncio.run(list_rows(node)))())
    assert found["dns_node_zone_records", "example.com."] == found["dns_node_records",]


UDP = """\
   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode \
ref pointer drops
12850: 0100007F:0035 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 69 2 0 7
12850: 0100007F:0035 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 70 2 0 2
12860: 00000000:14E9 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 71 2 0 0
"""
UDP6 = """\
  sl  local_address                         remote_address                        st tx_queue
14180: 000000FD000000000000000002000000:176F 00000000000000000000000000000000:0000 07 0:0 0 2 0 5
"""


def test_drops_of_sockets_with_one_address_are_added_up():
    assert parse_udp_drops(UDP) == {Address("127.0.0.1", 53): 9, Address("0.0.0.0", 5353): 0}
    assert parse_udp_drops(UDP6) == {Address("fd00::2", 5999): 5}


def test_the_host_is_read_for_the_addresses_of_the_node(node, tmp_path):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as listener:
        listener.bind(("127.0.0.1", 0))
        here = Address("127.0.0.1", listener.getsockname()[1])
        launched = replace(node.launch.node, query_loc=(here,), data_dir=str(tmp_path))
        found = read_host(launched)
    assert found.udp_drops == {str(here): 0}
    assert 0 < found.disk_free_octets <= found.disk_size_octets
