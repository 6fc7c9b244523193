"""Which changes are prepared at once, and which in turns beside the reactor's thread."""

from dns_node.cluster.operations.records import Add
from dns_node.dns.zone import apex
from dns_node.service.changes.preparation import is_quick
from dns_node.service.requests.request import NO_OPTIONS, Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import FakeNode, ask, session_at


def test_a_restarted_node_takes_changes_of_its_zones_at_once(tmp_path, monkeypatch):
    node = FakeNode(tmp_path)
    ask(session_at(node), "ADD: www.example.com A 192.0.2.1")
    monkeypatch.setattr(apex, "is_ready", lambda: False)

    def is_quick_for(name):
        change = Add(parse_name(name), A, 60, (bytes(4),))
        with node.store.snapshot() as snapshot:
            return is_quick(snapshot, Edits((change,)), NO_OPTIONS)

    assert is_quick_for("new.example.com")
    assert not is_quick_for("new.example.org"), "it needs the public suffix list"
    node.close()
