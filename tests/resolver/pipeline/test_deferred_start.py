"""Questions that come before a worker has loaded its resolver."""

import pytest

from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.access import Networks
from dns_node.resolver.pipeline import worker_resolver
from dns_node.resolver.pipeline.deferred_start import LazyResolver
from dns_node.transports.answering import Answering

HERE = ("127.0.0.1", 53)


class NotedResolving:
    """Stands for `Resolving`: notes the questions that it is given."""

    def __init__(self, answering, *_, memory_file):
        self.answering, self.taken = answering, []

    def apply(self, clients, _section):
        self.answering.recursion = self if clients.texts else None

    def take(self, _recurse, octets, _local, _send):
        self.taken.append(octets)


@pytest.fixture
def late(tmp_path, monkeypatch):
    monkeypatch.setattr(worker_resolver, "Resolving", NotedResolving)
    answering = Answering(Counters(), lambda *_: None)
    made = LazyResolver(answering, None, tmp_path, 0, [HERE])
    made.apply(Networks(["127.0.0.1"]), {})
    assert answering.recursion is made
    return made


def test_they_are_resolved_in_their_order_once_it_is_loaded(late):
    for octets in (b"first", b"second"):
        late.take(None, octets, HERE, None)
    assert late.load().taken == [b"first", b"second"]
    assert late.load().taken == [b"first", b"second"], "once"


def test_they_are_dropped_when_resolving_was_switched_off_meanwhile(late):
    sent = []
    late.take(None, b"first", HERE, sent.append)
    late.apply(Networks([]), {})
    assert late.load().taken == [] and sent == [None]


def test_settings_that_can_not_be_applied_leave_no_client_waiting(late, monkeypatch):
    def fail(*_):
        raise ValueError

    monkeypatch.setattr(NotedResolving, "apply", fail)
    sent = []
    late.take(None, b"first", HERE, sent.append)
    with pytest.raises(ValueError):
        late.load()
    assert sent == [None] and late._answering.recursion is None
