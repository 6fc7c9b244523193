"""While the cluster is quiet, no duty reaches another server; one setting ends that."""

import asyncio

import pytest
from twisted.internet.task import Clock

from dns_node.cluster.operations.records import Add
from dns_node.features.dnssec.commands import change_signing
from dns_node.features.dnssec.key_options import ANY_KEYS
from dns_node.integrations.directadmin.comparison import PanelComparison
from dns_node.service.requests.request import NO_OPTIONS, Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DNSKEY, A
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.service.background import run_tasks, signer_tasks

PANEL = {
    "hostname": "da1.test", "account": "panel", "url": "https://da1.test:2222", "username": "admin",
    "password": "x",
}  # fmt: skip


@pytest.fixture
def node(tmp_path):
    found = FakeNode(tmp_path, directadmin={"servers": [PANEL]})
    yield found
    found.close()


def set_quiet(node, value):
    (line,) = ask(session_at(node), f"SETTINGS quiet {value}").lines
    assert line.startswith("OK")


def test_one_setting_begins_and_ends_it(node):
    assert not node.quiet_reason()
    set_quiet(node, "true")
    assert "SETTINGS quiet false" in node.quiet_reason()
    set_quiet(node, "false")
    assert not node.quiet_reason()


def test_no_directadmin_server_is_asked(node):
    asked = []

    async def list_domains(server, password):
        asked.append(server.hostname)
        return frozenset()

    clock = Clock()
    task = PanelComparison(clock, node, node.refused, lambda: True, list_domains)
    set_quiet(node, "true")
    run_tasks(node, task)
    assert not asked
    set_quiet(node, "false")
    run_tasks(node, task)
    assert asked == ["da1.test"]


def test_no_key_is_replaced_since_nobody_would_learn_the_new_one(node):
    apex = parse_name("a.example")
    node.store.keys = lambda: first_keyring()[1]
    change = Add(parse_name("www.a.example"), A, 60, (bytes(4),))
    asyncio.run(node.store.change(ME, Edits((change,))))
    for order in ("on", "roll"):
        asyncio.run(change_signing(node, ME, apex, order, ANY_KEYS, NO_OPTIONS))
    node.replica.progress.now_ms = lambda: NOW_MS + 86_400_000

    def keys_after_a_look():
        run_tasks(node, *signer_tasks(node))
        with node.store.snapshot() as snapshot:
            return len(snapshot.node(snapshot.zone(apex).zone_id, apex)[DNSKEY].rdatas)

    set_quiet(node, "true")
    assert keys_after_a_look() == 1
    set_quiet(node, "false")
    assert keys_after_a_look() == 2
