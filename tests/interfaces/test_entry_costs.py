"""Adding one entry costs the same in a list that is ten times as long."""

import json
from contextlib import closing

import msgspec
import pytest

from dns_node.cluster.operations.command import compose_command
from dns_node.config.child_arguments import settings_for_workers
from dns_node.config.launch import with_shared
from dns_node.config.live_changes import find_changes, with_changes
from dns_node.config.worker_settings import WorkerSettings
from dns_node.dns.answer.settings import answer_settings
from dns_node.features.settings.in_force import CacheWriter
from dns_node.resolver.feeds.generated_zones import zones_of_names
from dns_node.resolver.policy.local_names import build_local_names
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import FakeNode
from tests.work import count_calls
from tests.worlds import WORLD

SMALL, LARGE = 300, 3000
LINES = {
    "local_names": "LOCAL add new{n}.lan 192.0.2.{n}",
    "devices": "DEVICE add new{n} 192.0.2.{n}",
    "recursion.policy.blocked_names": "BLOCK add new{n}.example",
    "recursion.policy.allowed_names": "ALLOW add new{n}.example",
    "views": "BLOCK add new{n}.example view=kids",
    "device_rules": "BLOCK add new{n}.example device=192.0.2.9",
}


def value_of(setting, count):
    hosts = {f"host{n}.example": f"10.0.{n >> 8}.{n & 255}" for n in range(count)}
    return {
        "local_names": [{"name": name, "value": address} for name, address in hosts.items()],
        "devices": [{"name": name, "addresses": [address]} for name, address in hosts.items()],
        "views": [{"name": "kids", "networks": ["127.0.0.2"], "blocked_names": list(hosts)}],
        "device_rules": [{"device": "192.0.2.9", "blocked_names": list(hosts)}],
    }.get(setting, list(hosts))


class Node(FakeNode):
    """A node that also saves its settings, and builds from them what a worker builds."""

    def __init__(self, folder):
        super().__init__(folder)
        self._cache = CacheWriter(str(folder), world=WORLD)
        self._received = settings_for_workers(self.launch)
        self.message = b""

    def change(self, line):
        do(self, line)
        shared = dict(self.store.shared_snapshot().settings())
        self._cache.save(shared)
        old = settings_for_workers(self.launch)
        self.launch = with_shared(self.launch, shared)
        new = settings_for_workers(self.launch)
        self.message = msgspec.json.encode(list(find_changes(old, new)))
        changed = with_changes(self._received, json.loads(self.message))
        received = self._received = msgspec.convert(changed, WorkerSettings)
        assert msgspec.json.encode(received) == msgspec.json.encode(new)
        answer_settings(received)
        build_local_names(received.local_names, ())
        for section in (received.recursion.policy, *received.groups):
            zones_of_names(section, 0)


def costs(folder, setting, count):
    with closing(Node(folder)) as node:
        node.change(f"SETTINGS {setting} {json.dumps(value_of(setting, count))}")
        node.change(LINES[setting].format(n=1))
        rows = set(node.store.shared_snapshot().rows_of("kv"))
        old_files = {each.read_bytes() for each in folder.glob("cluster-settings.*")}
        calls = count_calls(lambda: node.change(LINES[setting].format(n=2)))
        snapshot = node.store.shared_snapshot()
        files = {each.read_bytes() for each in folder.glob("cluster-settings.*")}
        return {
            "calls": calls,
            "log": len(compose_command(node.replica.commands[-1])),
            "history": len(next(snapshot.stored_histories())),
            "store": sum(len(value) for _, value in set(snapshot.rows_of("kv")) - rows),
            "cache": sum(map(len, files - old_files)),
            "workers": len(node.message),
        }


@pytest.mark.long
@pytest.mark.parametrize("setting", LINES)
def test_one_more_entry_costs_the_same_in_a_longer_list(tmp_path_factory, setting):
    small, large = (costs(tmp_path_factory.mktemp("n"), setting, each) for each in (SMALL, LARGE))
    assert large.pop("calls") - small["calls"] < (LARGE - SMALL) / 2
    assert {name: cost for name, cost in large.items() if cost > 1.2 * small[name]} == {}
