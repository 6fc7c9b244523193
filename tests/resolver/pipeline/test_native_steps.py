"""What the core has learnt reaches the resolver in steps, so that no question waits for it."""

from types import SimpleNamespace

import pytest
from twisted.internet.task import Clock

from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline import native_miss
from dns_node.resolver.pipeline.native_miss import STEP_ROWS, STEP_S, NativeMiss
from dns_node.resolver.settings import ResolverSettings

LEARNT = [((b"\1%c\0" % letter, 1, 1, False, False, 0), b"", 0.0, 60) for letter in range(97, 117)]


@pytest.fixture
def told(monkeypatch):
    """The names of which the resolver has heard."""
    names: list[bytes] = []
    monkeypatch.setattr(
        native_miss,
        "import_native_reply",
        lambda _, question, *__, **___: names.append(question.qname),
    )
    return names


@pytest.fixture
def miss():
    resolver = Resolver(ResolverSettings(), lambda bits: 0)
    core = SimpleNamespace(cache=lambda: SimpleNamespace(take_learnt=lambda: list(LEARNT)))
    pipeline = SimpleNamespace(policy=SimpleNamespace(allows_fast_path=True), resolver=resolver)
    made = NativeMiss(core, lambda _: SimpleNamespace(fileno=lambda: 0), pipeline, None)
    made.messages, made._clock = SimpleNamespace(flushes=0), Clock()
    return made


def test_the_resolver_hears_of_a_few_replies_at_once_and_of_all_in_the_end(miss, told):
    miss.feed()
    assert len(told) == STEP_ROWS
    miss.feed()  # Nothing more is taken before the rest is told.
    miss._clock.pump([STEP_S] * len(LEARNT))
    assert told == [key[0] for key, *_ in LEARNT]


def test_what_was_flushed_meanwhile_does_not_come_back(miss, told):
    miss.feed()
    miss.messages.flushes += 1
    miss._clock.pump([STEP_S] * len(LEARNT))
    assert len(told) == STEP_ROWS
