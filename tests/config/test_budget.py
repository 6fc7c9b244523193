"""The budget follows the machine's limits, and the number of workers follows the budget."""

import math
from dataclasses import replace

import pytest

from dns_node.config.budget import Budget, client_connections_max, read_budget
from dns_node.config.cgroups import Cgroups
from dns_node.config.launch import Arguments, Launch
from dns_node.config.load import parse_settings
from dns_node.config.worker_count import describe_limits, slot_count, worker_count

LARGE = Budget(cores=64, processors=64, memory_octets=64 << 30, files=65_536, can_steer=True)


def machine(root, files):
    for name, text in {"proc/meminfo": "MemTotal: 4096 kB", **files}.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(f"{text}\n")
    return Cgroups(root)


def launch(settings, **limits):
    nodes = {"0": {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:5353"}}
    parsed = parse_settings({"nodes": nodes, **settings})
    return Launch(parsed, parsed.node("0"), None, Arguments(), replace(LARGE, **limits))


def test_without_usable_control_groups_the_machine_is_the_limit(tmp_path):
    files = {
        "proc/self/cgroup": "0::/",
        "proc/vmstat": "pgfault 9\noom_kill 7",
        "sys/fs/cgroup/cpu.max": "100 0",
        "sys/fs/cgroup/memory.max": "",
    }
    found = machine(tmp_path, files)
    assert (found.processors(), found.memory_octets(), found.oom_kills()) == (math.inf, 4 << 20, 7)


def test_the_smallest_limit_of_a_group_and_its_ancestors_applies(tmp_path):
    files = {
        "proc/self/cgroup": "0::/slice/service",
        "proc/vmstat": "oom_kill 7",
        "sys/fs/cgroup/slice/cpu.max": "25000 100000",
        "sys/fs/cgroup/slice/memory.high": 2000,
        "sys/fs/cgroup/slice/service/cpu.max": "max 100000",
        "sys/fs/cgroup/slice/service/memory.max": 3000,
        "sys/fs/cgroup/slice/service/memory.events": "oom 3\noom_kill 0",
        "sys/fs/cgroup/slice/other/memory.max": 1000,
    }
    found = machine(tmp_path, files)
    assert (found.processors(), found.memory_octets(), found.oom_kills()) == (0.25, 2000, 0)
    assert read_budget(found).processors == 1


def test_a_container_finds_its_limits_in_a_mounted_part_of_version_1(tmp_path):
    files = {
        "proc/self/cgroup": "4:memory:/docker/c1\n1:cpu,cpuacct:/docker/c1/service\n0::/",
        "proc/self/mountinfo": "3 2 0:3 /docker/c1 /groups rw - cgroup cgroup rw,cpu,cpuacct",
        "groups/cpu.cfs_quota_us": -1,
        "groups/cpu.cfs_period_us": 100_000,
        "groups/service/cpu.cfs_quota_us": 150_000,
        "groups/service/cpu.cfs_period_us": 100_000,
        "sys/fs/cgroup/memory/memory.limit_in_bytes": 2**63 - 4096,
        "sys/fs/cgroup/memory/memory.stat": "rss 1\nhierarchical_memory_limit 5000",
    }
    found = machine(tmp_path, files)
    assert (found.processors(), found.memory_octets()) == (1.5, 5000)


@pytest.mark.parametrize(
    ("settings", "limits", "workers", "slots", "is_limited"),
    [
        ({}, {}, 64, 64, False),
        ({"workers": 1}, {}, 1, 64, False),
        ({}, {"processors": 2}, 2, 16, True),
        ({}, {"processors": 2, "cores": 4}, 2, 4, True),
        ({}, {"memory_octets": 256 << 20}, 1, 16, True),
        ({}, {"memory_octets": 512 << 20}, 12, 16, True),
        ({"recursion": {"cache": {"rrsets_mib": 999}}}, {"memory_octets": 1 << 30}, 1, 16, True),
        ({"workers": 20}, {"processors": 1, "memory_octets": 1}, 20, 20, False),
        ({}, {"files": 256}, 27, 27, True),
        ({"workers": 1}, {"files": 256}, 1, 27, True),
        ({"workers": 2}, {"can_steer": False}, 2, 2, True),
    ],
)
def test_the_workers_fit_the_budget(settings, limits, workers, slots, is_limited):
    made = launch(settings, **limits)
    assert (worker_count(made), slot_count(made)) == (workers, slots)
    assert any(describe_limits(made, workers)) == is_limited


def test_clients_get_at_most_half_of_few_descriptors_and_most_of_many():
    assert client_connections_max(256) < 128
    assert client_connections_max(65_536) > 60_000
